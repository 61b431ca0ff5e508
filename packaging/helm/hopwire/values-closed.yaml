# A closed installation: TLS on every port, a login and permissions for each application, and a
# NetworkPolicy. Copy it, and name your own applications and destinations.
tls:
  generate: true

auth:
  users:
    - name: billing
      groups: [billing]
  rights:
    # The chart's user app is in the group clients. The first use of a destination needs admin.
    - queue: orders.>
      write: [clients]
      read: [billing]
      admin: [clients, billing]

networkPolicy:
  enabled: true
  restrictEgress: true
