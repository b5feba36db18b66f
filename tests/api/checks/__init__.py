"""The parts of tests/api/run."""
