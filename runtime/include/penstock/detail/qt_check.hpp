// Qt defines `emit` as an empty macro, which would remove the calls of Penstock's functions of that name. Each header that
// uses the name includes this one. It has no include guard, because Qt's headers may come between two of Penstock's.
#ifdef emit
#error "Qt's macro emit hides Penstock's emit(). Compile this file with QT_NO_EMIT or QT_NO_KEYWORDS, and write Q_EMIT."
#endif
