"""A few tables that all the jobs share."""

import uuid

from django.db import models


class Account(models.Model):
    name = models.CharField(max_length=40, default="")
    balance = models.IntegerField(default=0)
    status = models.CharField(max_length=200, default="new")
    until = models.DateTimeField(null=True)
    details = models.JSONField(default=dict)
    updated = models.DateTimeField(auto_now=True)


class Entry(models.Model):
    account = models.ForeignKey(Account, models.CASCADE)
    cents = models.DecimalField(max_digits=9, decimal_places=2, default=0)
    created = models.DateTimeField(auto_now_add=True)


class Receipt(models.Model):
    id = models.UUIDField(primary_key=True, default=uuid.uuid4)
    key = models.CharField(max_length=40, unique=True)
