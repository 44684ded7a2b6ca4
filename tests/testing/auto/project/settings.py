"""SQLite in memory, as Django's tests use it; or the PostgreSQL server that SHOP_POSTGRES names."""

import os

DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db"}}
if POSTGRES := os.environ.get("SHOP_POSTGRES"):
    from psycopg.conninfo import conninfo_to_dict

    address = {name.upper(): value for name, value in conninfo_to_dict(POSTGRES).items()}
    DATABASES = {
        "default": {"ENGINE": "django.db.backends.postgresql", "NAME": f"shop_{os.getpid()}", **address}
    }
INSTALLED_APPS = ["shop"]
USE_TZ = True
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
CELERY_BROKER_URL = "memory://"
CELERY_TASK_ALWAYS_EAGER = True  # as many test settings have it
MAILERS = {"default": {"BACKEND": "django.core.mail.backends.locmem.EmailBackend"}}  # from Django 6.1 on
