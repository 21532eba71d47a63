"""The parts of figures.py: the applications and faults, which record the truth, and the judge."""
