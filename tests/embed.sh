#!/bin/sh
# Usage: tests/embed.sh
# Runs examples/embed with the model Xenova/all-MiniLM-L6-v2 from Hugging Face (90 MB), kills a worker, and checks the
# output. Run ./test.sh once before it.
set -eu
cd "$(dirname "$0")/.."
tests/onnxruntime.sh
model=$PWD/build/all-MiniLM-L6-v2
if [ ! -e "$model/onnx/model.onnx" ] || [ ! -e "$model/vocab.txt" ]; then
  /usr/bin/python3 -m venv build/hub
  build/hub/bin/pip install --quiet huggingface_hub
  build/hub/bin/hf download --quiet Xenova/all-MiniLM-L6-v2 onnx/model.onnx vocab.txt --local-dir "$model"
fi
cmake --preset dev -DONNXRUNTIME_ROOT="$PWD/build/onnxruntime" >/dev/null
cmake --build --preset dev --target example_embed
python3 tests/examples/applications_test.py embed "$PWD/build/dev/examples/example_embed" "$model"
