// The renderer of before.cpp, with its loop on workers. It writes the same image.
//
//   example_render_after SIZE SAMPLES PALETTE_FILE >image.ppm
#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <memory>
#include <penstock/penstock.hpp>
#include <stdexcept>
#include <string>
#include <vector>

struct Settings {
  int size = 64;    // of the image, in pixels
  int samples = 1;  // of each pixel
};
Settings settings;

struct Colour {
  double red = 0, green = 0, blue = 0;
};
using Palette = std::vector<Colour>;  // one colour for each lamp

// A flat shape, halfway between the floor and the lamps.
class Shape {
 public:
  virtual ~Shape() = default;
  virtual bool covers(double x, double y) const = 0;
};

class Ring : public Shape {
 public:
  Ring(double x, double y, double radius) : x_(x), y_(y), radius_(radius) {}
  bool covers(double x, double y) const override { return std::abs(std::hypot(x - x_, y - y_) - radius_) < 0.03; }

 private:
  double x_, y_, radius_;
  PENSTOCK_CLASS(Ring, x_, y_, radius_);
};

// Cuts slits into another shape.
class Slit : public Shape {
 public:
  explicit Slit(std::shared_ptr<Shape> whole) : whole_(std::move(whole)) {}
  bool covers(double x, double y) const override { return std::sin(60 * x) > -0.5 && whole_->covers(x, y); }

 private:
  std::shared_ptr<Shape> whole_;
  PENSTOCK_CLASS(Slit, whole_);
};

using Scene = std::vector<std::shared_ptr<Shape>>;

double jitter() { return std::rand() / (RAND_MAX + 1.0); }

Colour light_at(double x, double y, const Scene& scene, const Palette& palette) {
  Colour light;
  double angle = 0;  // of the lamp; they stand on a circle
  for (const Colour& lamp : palette) {
    const double lamp_x = 0.5 + 0.2 * std::cos(angle) + 0.1 * jitter();
    const double lamp_y = 0.5 + 0.2 * std::sin(angle) + 0.1 * jitter();
    angle += 2;
    const auto shades = [&](const auto& shape) { return shape->covers((x + lamp_x) / 2, (y + lamp_y) / 2); };
    if (std::none_of(scene.begin(), scene.end(), shades))
      light = {light.red + lamp.red, light.green + lamp.green, light.blue + lamp.blue};
  }
  return light;
}

// Returns three bytes for each pixel.
std::string render_row(int y, const Scene& scene, const Palette& palette) {
  std::srand(static_cast<unsigned>(y) + 1);
  std::string row;
  for (int x = 0; x < settings.size; ++x) {
    Colour sum;
    for (int sample = 0; sample < settings.samples; ++sample) {
      const Colour light = light_at(1.0 * x / settings.size, 1.0 * y / settings.size, scene, palette);
      sum = {sum.red + light.red, sum.green + light.green, sum.blue + light.blue};
    }
    for (const double part : {sum.red, sum.green, sum.blue})
      row += static_cast<char>(static_cast<int>(255 * std::clamp(part / settings.samples, 0.0, 1.0)));
  }
  return row;
}

Palette read_palette(const std::string& path) {
  Palette palette;
  std::ifstream file(path);
  for (Colour lamp; file >> lamp.red >> lamp.green >> lamp.blue;) palette.push_back(lamp);
  if (palette.empty())
    throw std::runtime_error(path + " has no colours: write three numbers from 0 to 1 for each lamp");
  return palette;
}

int main(int argc, char** argv) try {
  penstock::init();
  if (argc == 4) settings = {std::stoi(argv[1]), std::stoi(argv[2])};
  if (argc != 4 || settings.size < 1 || settings.samples < 1)
    throw std::runtime_error("arguments: SIZE SAMPLES PALETTE_FILE, with numbers of at least 1");
  const Palette palette = read_palette(argv[3]);
  const Scene scene = {std::make_shared<Ring>(0.45, 0.5, 0.08),
                       std::make_shared<Slit>(std::make_shared<Ring>(0.55, 0.55, 0.17))};

  std::string image = "P6 " + std::to_string(settings.size) + " " + std::to_string(settings.size) + " 255\n";
  const auto client = penstock::Client::from_environment();
  image = client.transform_reduce(std::views::iota(0, settings.size), image, std::plus<>(), render_row, scene, palette);
  std::cout << image;
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
