# Makes a node's answer from its rotation, its keys, the hash of its password,
# and the hash of the Secret's.
# Variables: node

select(length == 4) | {($node): {
answers: true, stale: (.[2] != .[3]), finished: all(.[0][]; .Step == "before"),
former: any(.[1][]; .Password == "former")}}
