/*
 * The vocabulary of our rules (nft.h): the fields that a rule can test, such as
 * "ip saddr", and the notation of their values.
 */
#ifndef NETCFG_NFT_NFT_FIELDS_H
#define NETCFG_NFT_NFT_FIELDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/netcfg/nft/nft.h"

/* The kind of expression that loads a field. */
enum source {
	META,
	PACKET,
	CT,
	ROUTE,
	IPSEC
};

/* How a field's values are written and stored. */
enum form {
	NUMBER, /* in network byte order */
	NATIVE, /* a number in the byte order of the host */
	FLAGS, /* like NATIVE; matches if any of the given bits is set */
	ADDRESS,
	NAME /* an interface name, in quotes */
};

struct field {
	const char *name;
	enum source source;
	uint32_t key; /* what the source loads; for PACKET, from which header */
	/* PACKET: the offset; CT: 1 + the direction, or 0; IPSEC: direction */
	uint32_t at;
	uint32_t len;
	enum form form;
	uint16_t network; /* the packet must have this ETHERTYPE_, or 0 */
	uint8_t transport; /* the packet must have this IPPROTO_, or 0 */
	const char *type; /* for a set of its values, see nft_add_set() */
};

extern const struct field nft_fields[];
extern const size_t nft_nfields;

/* Parses a number, or a name that stands for one, such as "tcp". */
bool nft_parse_number(const char *text, uint64_t *number);
/*
 * Converts a value to the bytes that the kernel loads for the field. May
 * overwrite "text". Returns false if the value is malformed or too large.
 */
bool nft_parse_value(
    const struct field *field, char *text, struct nft_key *value);

#endif
