web: python -m sarvex web --host 0.0.0.0
worker: python -m sarvex worker --queues celery --hostname urgent@%h
long-worker: python -m sarvex worker --queues long --hostname long@%h
webhooks: python -m sarvex webhooks
beat: python -m sarvex beat
