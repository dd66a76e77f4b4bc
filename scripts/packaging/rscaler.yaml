# The settings of this peer. `rscaler init` and `rscaler join` add its addresses.
# The manual in /usr/share/doc/rscaler lists all settings. After a change: systemctl restart rscaler
# For `log` and a renewed certificate, `systemctl reload rscaler` is enough.

data_dir: /var/lib/rscaler
# A stop waits almost this long for running tasks. Then it hands commands over, and ends Fabric scripts and playbooks.
grace: 2m
