#define SLOTS 4
#define EMULATED emulated_aegis512

#include "regress/lib/vectors/emulated_aegis.h"
