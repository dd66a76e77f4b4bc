"""The parts of `scripts/record-release` for what came after the first releases."""
