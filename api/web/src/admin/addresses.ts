export interface Address {
  email: string;
  name?: string;
}

/** `Ann Lee <ann@example.com>`, with or without quotes around the name, or any other word. */
const ENTRY = /(?:"([^"]*)"|([^,;<>@"\n]*))\s*<([^<>]+)>|[^\s,;]+/g;

/** Reads a typed or pasted list, and lists each address once. The server validates them. */
export function parseAddresses(list: string): Address[] {
  const found = new Map<string, Address>();
  for (const [word, quoted, plain, bracketed] of list.matchAll(ENTRY)) {
    const email = (bracketed ?? word).trim();
    const name = (quoted ?? plain)?.trim() || undefined;
    if (!found.has(email.toLowerCase())) found.set(email.toLowerCase(), { email, name });
  }
  return [...found.values()];
}
