"""The baseline of embedding_rate.rs. Arguments: the model's folder and a JSON list of texts."""

import json
import sys
import time
from pathlib import Path

import numpy
import onnxruntime
from tokenizers import Tokenizer


def main(folder: Path, texts: list[str]) -> None:
    tokenizer = Tokenizer.from_file(str(folder / "tokenizer.json"))
    tokenizer.no_padding()
    tokenizer.enable_truncation(256)
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    session = onnxruntime.InferenceSession(folder / "onnx/model_quantized.onnx", options)

    def embed(text: str) -> list[float]:
        ids = numpy.array([tokenizer.encode(text).ids], dtype=numpy.int64)
        inputs = {
            "input_ids": ids,
            "attention_mask": numpy.ones_like(ids),
            "token_type_ids": numpy.zeros_like(ids),
        }
        mean = session.run(["last_hidden_state"], inputs)[0][0].mean(axis=0)
        return list((mean / numpy.linalg.norm(mean)).tolist())

    embed(texts[0])
    started = time.perf_counter()
    vectors = [embed(text) for text in texts]
    json.dump([time.perf_counter() - started, vectors], sys.stdout)


if __name__ == "__main__":
    main(Path(sys.argv[1]), json.loads(Path(sys.argv[2]).read_text(encoding="utf-8")))
