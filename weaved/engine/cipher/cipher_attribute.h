/* Compiler attributes for functions that encrypt. */
#ifndef ENGINE_CIPHER_CIPHER_ATTRIBUTE_H
#define ENGINE_CIPHER_CIPHER_ATTRIBUTE_H

/*
 * Keeps the compiler from zeroing variables that are always written before they
 * are read, because zeroing them costs too much time.
 */
#if __has_attribute(uninitialized)
#define UNINITIALIZED __attribute__((uninitialized))
#else
#define UNINITIALIZED
#endif

/*
 * Clears the vector registers on return, because they still hold key stream.
 * Otherwise, the dynamic linker would write the key stream to the stack when it
 * next binds a function.
 */
#if __has_attribute(zero_call_used_regs)
#define CLEARS_REGISTERS __attribute__((zero_call_used_regs("all")))
/* Clears only the registers that the function itself has used. */
#define CLEARS_USED_REGISTERS __attribute__((zero_call_used_regs("used")))
#else
#define CLEARS_REGISTERS
#define CLEARS_USED_REGISTERS
#endif

#endif
