// gocv includes this file. Debian's includes the headers of modules that are not installed. See ../opencv4.pc.
#include <opencv2/core.hpp>
#include <opencv2/imgcodecs.hpp>
#include <opencv2/imgproc.hpp>
