# Beside compose.yaml: a SQLite file that follows the cluster. A program that reads it mounts the same volume.
# docker compose -f packaging/container/compose.yaml -f packaging/container/mirror.yaml up
services:
  mirror:
    image: ${RQ_IMAGE:-rq:0.8.0}
    entrypoint: [rqctl, "--host=http://n1:4001", "--alternatives=n2:4001,n3:4001", mirror, /data/app.db]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    restart: unless-stopped
    healthcheck: {disable: true}
    volumes: [mirror:/data]

volumes: {mirror: {}}
