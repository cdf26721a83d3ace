#define SLOTS 2
#define EMULATED emulated_aegis256

#include "regress/lib/vectors/emulated_aegis.h"
