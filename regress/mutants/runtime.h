/* Included first by each source that "make mutants" compiles. */
_Bool mutant(unsigned number, _Bool value);
