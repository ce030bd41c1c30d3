// Sends OpenCV images, Eigen matrices and JSON through scatter() and gather().
//
//   example_images FRAMES [FRAME_THAT_CRASHES]
//
// The frame that crashes has no calibration. The error names the function and the line, and the other frames continue.
#include <Eigen/Core>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <opencv2/imgproc.hpp>
#include <penstock/codecs/eigen.hpp>
#include <penstock/codecs/nlohmann_json.hpp>
#include <penstock/codecs/opencv.hpp>
#include <penstock/penstock.hpp>
#include <string>

struct Calibration {
  double gain = 1;
};

struct Frame {
  int id = 0;
  cv::Mat image;
  std::string camera;
  std::unique_ptr<Calibration> calibration;
};

struct Report {
  int id = 0;
  cv::Mat edges;
  Eigen::MatrixXd moments;
  nlohmann::json summary;
};

Frame denoise(Frame frame) {
  cv::Mat smooth;
  cv::bilateralFilter(frame.image, smooth, 15, 50, 50);
  frame.image = smooth;
  return frame;
}

Report measure(const Frame& frame) {
  Report report{.id = frame.id};
  cv::Canny(frame.image, report.edges, 50, 150);
  const cv::Moments moments = cv::moments(report.edges, true);
  report.moments = Eigen::Matrix2d{{moments.mu20, moments.mu11}, {moments.mu11, moments.mu02}};
  const double area = moments.m00 * frame.calibration->gain;
  report.summary = {{"camera", frame.camera}, {"area", area}};
  return report;
}

int main(int argc, char** argv) {
  penstock::init();
  const int count = argc > 1 ? std::atoi(argv[1]) : 5;
  const int crashes = argc > 2 ? std::atoi(argv[2]) : -1;
  const auto client = penstock::Client::local({.workers = 2});

  const auto frames = penstock::from_coroutine<Frame>([=](penstock::Emitter<Frame> out) -> asio::awaitable<void> {
    for (int id = 0; id < count; ++id) {
      Frame frame{id, cv::Mat::zeros(720, 1280, CV_8UC1), "gate", nullptr};
      cv::circle(frame.image, {640, 360}, 50 + id % 200, 255, cv::FILLED);
      if (id != crashes) frame.calibration = std::make_unique<Calibration>(Calibration{1.5});
      co_await out.emit(std::move(frame));
    }
  });
  frames.named("frames").scatter().map(denoise).map(measure).gather().sink([](const Report& report) {
    std::cout << report.id << ' ' << report.edges.size() << ' ' << report.moments.trace() << ' ' << report.summary
              << '\n';
  });
  return penstock::run(frames);
}
