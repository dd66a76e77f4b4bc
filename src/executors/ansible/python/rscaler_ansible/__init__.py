"""Runs `ansible-playbook` for a peer. Start reading at `job`."""
