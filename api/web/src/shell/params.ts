import { useLocation } from 'wouter';

import { BASE } from '../api/base';

/** Returns a function that changes some query parameters. An empty value removes one. */
export function useSetParams() {
  const [, navigate] = useLocation();
  return (changes: Record<string, string | undefined>, options?: { replace: boolean }) => {
    const params = new URLSearchParams(location.search);
    for (const [name, value] of Object.entries(changes)) {
      if (value) params.set(name, value);
      else params.delete(name);
    }
    navigate(location.pathname.slice(BASE.length) + (params.size > 0 ? `?${params}` : ''), options);
  };
}
