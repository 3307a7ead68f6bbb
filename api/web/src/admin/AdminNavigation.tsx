import './navigation.css';

import { ArrowLeft, ChevronDown, ChevronUp } from 'lucide-react';
import { useEffect, useState } from 'react';
import { Link, useLocation } from 'wouter';

import { adminText, overviewText as text } from '../messages';
import { COMMON_PAGES, usePages } from './pages';
import { useUsedPages } from './usedPages';

/** Takes the place of the main navigation while the console is open. */
export default function AdminNavigation({ className }: { className: string }) {
  // The mail server's page is reached through Settings.
  const pages = usePages().filter(({ name }) => name !== 'mail');
  const opened = useLocation()[0].split('/')[2] ?? '';
  const current = opened === 'mail' ? 'settings' : opened;
  const used = useUsedPages(pages.map(({ name }) => name));
  // Used pages come last, so that no other link moves when they appear.
  const listed = [COMMON_PAGES, used].flatMap((names) =>
    pages.filter(({ name }) => names.includes(name)),
  );
  const folded = pages.filter((page) => !listed.includes(page));
  const [isOpen, setOpen] = useState(false);
  const isInFold = folded.some(({ name }) => name === current);
  useEffect(() => setOpen((wasOpen) => wasOpen || isInFold), [current, isInFold]);
  const Chevron = isOpen ? ChevronUp : ChevronDown;
  const link = (name: string, title: string) => (
    <Link
      key={name}
      href={name ? `/admin/${name}` : '/admin'}
      className="nav-link"
      aria-current={name === current ? 'page' : undefined}
      ref={name === current ? reveal : undefined}
    >
      {title}
    </Link>
  );
  return (
    <nav className={`navigation admin-navigation ${className}`} aria-label={adminText.navigation}>
      <Link href="/" className="nav-link">
        <ArrowLeft size={16} aria-hidden />
        {text.back}
      </Link>
      {link('', text.title)}
      {listed.map(({ name, title }) => link(name, title))}
      {folded.length > 0 && (
        <button
          type="button"
          className="nav-link"
          aria-expanded={isOpen}
          onClick={() => setOpen(!isOpen)}
        >
          {text.more}
          <Chevron size={16} aria-hidden />
        </button>
      )}
      {isOpen &&
        [...new Set(folded.map(({ group }) => group))].map((group) => (
          <div key={group} role="group" aria-label={group}>
            <p className="nav-group small muted" aria-hidden>
              {group}
            </p>
            {folded
              .filter((page) => page.group === group)
              .map(({ name, title }) => link(name, title))}
          </div>
        ))}
    </nav>
  );
}

/** Waits a frame, because a phone's drawer has no layout until it is open. */
function reveal(link: HTMLAnchorElement | null): void {
  requestAnimationFrame(() => {
    if (link && link.getBoundingClientRect().bottom > innerHeight)
      link.scrollIntoView({ block: 'center' });
  });
}
