from celery import Celery, shared_task

app = Celery("shop")
app.config_from_object("django.conf:settings", namespace="CELERY")
app.set_default()

task = shared_task(autoretry_for=(Exception,), max_retries=5)
