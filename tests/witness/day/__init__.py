"""The parts of healthy_day.py."""
