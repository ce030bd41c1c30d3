// A BERT model in ONNX Runtime that turns texts into vectors. It knows nothing about Penstock.
#pragma once

#include <onnxruntime_cxx_api.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <iostream>
#include <stdexcept>
#include <string>
#include <unordered_map>
#include <vector>

struct Record {
  std::string id, text;
};

struct Embedded {
  std::string id;
  std::vector<float> vector;
};

class Model {
 public:
  explicit Model(const std::string& folder) {
    Ort::SessionOptions options;
    options.SetIntraOpNumThreads(1);  // there is one worker for each CPU
    session_ = Ort::Session(environment_, (folder + "/onnx/model.onnx").c_str(), options);
    std::ifstream words(folder + "/vocab.txt");
    for (std::string word; std::getline(words, word);) vocabulary_.emplace(word, vocabulary_.size());
    if (vocabulary_.empty()) throw std::runtime_error("cannot read " + folder + "/vocab.txt");
    std::cerr << "model loaded\n";
  }

  // Throws if a text has more than 512 tokens.
  std::vector<Embedded> embed(const std::vector<Record>& batch) {
    std::vector<std::vector<std::int64_t>> rows;
    std::size_t width = 0;
    for (const Record& record : batch) width = std::max(width, rows.emplace_back(tokens(record.text)).size());
    std::vector<std::int64_t> ids(rows.size() * width), mask(ids.size()), types(ids.size());
    for (std::size_t row = 0; row < rows.size(); ++row) {
      std::ranges::copy(rows[row], &ids[row * width]);
      std::fill_n(&mask[row * width], rows[row].size(), 1);
    }

    const std::array shape{static_cast<std::int64_t>(rows.size()), static_cast<std::int64_t>(width)};
    const auto memory = Ort::MemoryInfo::CreateCpu(OrtArenaAllocator, OrtMemTypeDefault);
    std::vector<Ort::Value> inputs;
    for (auto* input : {&ids, &mask, &types}) {
      inputs.push_back(Ort::Value::CreateTensor(memory, input->data(), input->size(), shape.data(), shape.size()));
    }
    const std::array input_names{"input_ids", "attention_mask", "token_type_ids"};
    const char* const output_name = "last_hidden_state";
    const auto outputs =
        session_.Run(Ort::RunOptions(), input_names.data(), inputs.data(), inputs.size(), &output_name, 1);
    const float* const hidden = outputs[0].GetTensorData<float>();
    const auto size = static_cast<std::size_t>(outputs[0].GetTensorTypeAndShapeInfo().GetShape().back());

    std::vector<Embedded> results;
    for (std::size_t row = 0; row < rows.size(); ++row) {
      std::vector<float> mean(size);
      for (std::size_t i = 0; i < rows[row].size() * size; ++i) {
        mean[i % size] += hidden[row * width * size + i] / static_cast<float>(rows[row].size());
      }
      results.push_back({batch[row].id, std::move(mean)});
    }
    return results;
  }

 private:
  // Knows only whole English words.
  std::vector<std::int64_t> tokens(const std::string& text) const {
    std::vector<std::int64_t> ids{vocabulary_.at("[CLS]")};
    std::string word;
    for (const unsigned char c : text + ' ') {
      if (std::isalnum(c) != 0) {
        word += static_cast<char>(std::tolower(c));
      } else if (!word.empty()) {
        ids.push_back(vocabulary_.at(vocabulary_.contains(word) ? word : "[UNK]"));
        word.clear();
      }
    }
    ids.push_back(vocabulary_.at("[SEP]"));
    return ids;
  }

  Ort::Env environment_{ORT_LOGGING_LEVEL_FATAL};
  Ort::Session session_{nullptr};
  std::unordered_map<std::string, std::int64_t> vocabulary_;
};
