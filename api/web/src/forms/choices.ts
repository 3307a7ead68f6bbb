export type Kind = 'user' | 'group' | 'share';

export interface Choice {
  type: Kind | 'invitation';
  id: string;
  name: string;
  email?: string | null;
  detail?: string | null;
  isGuest?: boolean;
}

export const fold = (text: string) => text.trim().toLowerCase().normalize();

/** Returns the e-mail addresses in a text as one choice, whose id has them separated by spaces. */
export function addressChoice(text: string): Choice | undefined {
  const addresses = text
    // A quoted display name can look like an address.
    .replace(/"[^"]*"\s*</g, '<')
    .match(/[^\s<>,;:"()@]+@[^\s<>,;:"()@]+\.[^\s<>,;:"()@]+/g)
    ?.map((address) => address.replace(/^'|['.]+$/g, ''));
  if (!addresses) return undefined;
  return { type: 'invitation', id: addresses.join(' '), name: addresses.join(', ') };
}

/**
 * Returns what to offer for the typed text. Enter picks the first, so exact matches lead, and an
 * address never stands for another that ends with it. A user's address counts and their name does
 * not, because users choose their names.
 */
export function offerChoices(typed: string, found: Choice[], address?: Choice): Choice[] {
  const text = fold(address?.id ?? typed);
  const isAddress = /^\S+@\S*$/.test(text);
  const key = ({ name, email }: Choice) => fold(isAddress ? (email ?? name) : name);
  const exact = found.filter((choice) => key(choice) === text);
  if (address) return exact.length > 0 ? exact : [address];
  const others = found.filter((choice) => !exact.includes(choice));
  return [...exact, ...others.filter((choice) => !isAddress || key(choice).startsWith(text))];
}
