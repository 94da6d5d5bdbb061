apiVersion: v2
name: sequitur
description: A sharded, causally consistent key-value store
home: https://github.com/sequitur-kv/sequitur
version: 0.8.0
appVersion: 0.8.0
