"""The helpers of one lesson. The map is in the package above."""
