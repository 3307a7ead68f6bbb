/** Returns `value` if `table` has it as a key. A later server may send one that it lacks. */
export function knownOr<Key extends string>(
  table: Record<Key, unknown>,
  value: string,
  fallback: NoInfer<Key>,
): Key {
  return Object.hasOwn(table, value) ? (value as Key) : fallback;
}
