# Three peers on one machine. No container engine has run this file. See docs/operate/containers.md.
name: rscaler

x-peer: &peer
  image: localhost/rscaler:latest
  pull_policy: never
  restart: unless-stopped
  # Longer than the setting `grace`.
  stop_grace_period: 40s
  environment:
    RSCALER_SERVER_PEERS: a:7701,b:7701,c:7701
    RSCALER_SERVER_PEERS_SECRET_FILE: /run/secrets/peers-secret
    RSCALER_SERVER_ADMIN_PASSWORD_FILE: /run/secrets/admin-password
  secrets: [peers-secret, admin-password]

# A peer finds itself in the list by its host name.
services:
  a:
    <<: *peer
    hostname: a
    ports: ["127.0.0.1:7700:7700"]
    volumes: ["data-a:/var/lib/rscaler"]
  b:
    <<: *peer
    hostname: b
    ports: ["127.0.0.1:7710:7700"]
    volumes: ["data-b:/var/lib/rscaler"]
  c:
    <<: *peer
    hostname: c
    ports: ["127.0.0.1:7720:7700"]
    volumes: ["data-c:/var/lib/rscaler"]

secrets:
  peers-secret: {file: ./peers-secret}
  admin-password: {file: ./admin-password}

volumes:
  data-a:
  data-b:
  data-c:
