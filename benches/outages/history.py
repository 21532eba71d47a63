"""Fills the series for forecasts in a state file, as if the exporter had run for ten days."""

from __future__ import annotations

import base64
import json
import zlib
from pathlib import Path
from typing import Any

# The samples of each scale, as in src/trackers/forecasts/usage_series.rs.
KEPT = (30, 18, 240)
SAMPLE_BYTES = 4


def fill_series(value: dict[str, Any]) -> dict[str, Any]:
    if "scales" in value:
        last = base64.b64decode(value["scales"][0]["peaks"])[-SAMPLE_BYTES:]
        for scale, count in zip(value["scales"], KEPT, strict=True):
            scale["peaks"] = base64.b64encode(last * count).decode()
    return value


def fill_state_file(path: Path) -> None:
    file = json.loads(path.read_text(), object_hook=fill_series)
    path.write_text(json.dumps(file | {"crc32": zlib.crc32(json.dumps(file["state"]).encode())}))
