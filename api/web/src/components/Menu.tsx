import { Menu as Base } from '@base-ui/react/menu';
import { ChevronRight, Ellipsis, type LucideIcon } from 'lucide-react';
import { cloneElement, type ReactElement, type ReactNode, useState } from 'react';

import { commonText } from '../messages';
import { usePhone } from './phone';
import { useCloseOnBack } from './sheets';

/** Menus are rendered outside the page's landmarks, so each is one itself. */
const POSITIONER = { className: 'menu-positioner', role: 'region', 'aria-label': commonText.menu };

/** A sheet can scroll, and a region that scrolls must be a tab stop. */
const popup = (isSheet: boolean) => ({ className: 'menu', tabIndex: isSheet ? 0 : -1 });

export interface MenuAction {
  label: string;
  icon?: LucideIcon;
  onSelect: () => void;
  danger?: boolean;
  /** Its toolbar button is the first to give way on a narrow screen. */
  isMinor?: boolean;
  /** Disables the action, and says why. */
  disabledReason?: string;
  /** The key that does the same. */
  shortcut?: string;
}

/**
 * Falsy entries are skipped, so that a list can contain `allowed && {…}`. A menu has at most one
 * `more`, which is shown as the entry "More" unless it is empty.
 */
export type MenuEntry = MenuAction | { more: MenuEntry[] } | 'separator' | false | null | undefined;

const isMore = (entry: MenuEntry) => !!entry && entry !== 'separator' && 'more' in entry;

function shownEntries(items: MenuEntry[]): Exclude<MenuEntry, false | null | undefined>[] {
  return items
    .filter((entry) => !!entry)
    .filter((entry) => !isMore(entry) || shownEntries(entry.more).length > 0)
    .filter((entry, at, all) => entry !== 'separator' || typeof all[at + 1] === 'object')
    .filter((entry, at) => entry !== 'separator' || at > 0);
}

const MORE = (
  <>
    <Ellipsis size={16} aria-hidden />
    <span className="grow">{commonText.more}</span>
  </>
);

function Submenu({ items }: { items: MenuEntry[] }) {
  return (
    <Base.SubmenuRoot>
      <Base.SubmenuTrigger className="menu-item">
        {MORE}
        <ChevronRight size={16} aria-hidden />
      </Base.SubmenuTrigger>
      <Base.Portal>
        <Base.Positioner {...POSITIONER} aria-label={commonText.more} sideOffset={4}>
          <Base.Popup className="menu">
            <Entries items={items} />
          </Base.Popup>
        </Base.Positioner>
      </Base.Portal>
    </Base.SubmenuRoot>
  );
}

function Entries({ items }: { items: MenuEntry[] }) {
  const isPhone = usePhone();
  // A phone has no room for a submenu, so the rest takes the place of "More".
  const [isExpanded, setExpanded] = useState(false);
  const firstOfRest = shownEntries(items.find(isMore)?.more ?? [])[0];
  const entries = isExpanded ? items.flatMap((one) => (isMore(one) ? one.more : [one])) : items;
  return shownEntries(entries).map((entry, at) => {
    if (entry === 'separator') return <Base.Separator key={at} className="menu-separator" />;
    if (isMore(entry)) {
      if (!isPhone) return <Submenu key="more" items={entry.more} />;
      const expand = () => setExpanded(true);
      return (
        <Base.Item key="more" className="menu-item" closeOnClick={false} onClick={expand}>
          {MORE}
        </Base.Item>
      );
    }
    return (
      <Base.Item
        // With the key of "More", the first of the rest keeps the focus.
        key={entry === firstOfRest ? 'more' : entry.label}
        className={entry.danger ? 'menu-item danger' : 'menu-item'}
        disabled={entry.disabledReason !== undefined}
        title={entry.disabledReason}
        onClick={entry.onSelect}
      >
        {entry.icon && <entry.icon size={16} aria-hidden />}
        <span className="grow">
          {entry.label}
          {isPhone && entry.disabledReason && <small>{entry.disabledReason}</small>}
        </span>
        {entry.shortcut && !isPhone && <kbd aria-hidden>{entry.shortcut}</kbd>}
      </Base.Item>
    );
  });
}

interface MenuProps {
  /** A `Button` or `IconButton`. */
  trigger: ReactElement<Record<string, unknown>>;
  items: MenuEntry[];
  header?: ReactNode;
  align?: 'start' | 'end';
}

export function Menu({ trigger, items, header, align = 'end' }: MenuProps) {
  const isPhone = usePhone();
  const [isOpen, setOpen] = useState(false);
  useCloseOnBack(() => setOpen(false), isOpen);
  return (
    <Base.Root open={isOpen} onOpenChange={setOpen}>
      {isPhone ? (
        // `Base.Trigger` opens on the press. The release would choose the entry that now covers it.
        cloneElement(trigger, {
          'aria-haspopup': 'menu',
          'aria-expanded': isOpen,
          onClick: () => setOpen(true),
        })
      ) : (
        <Base.Trigger render={trigger} />
      )}
      <Base.Portal>
        {isPhone && <Base.Backdrop className="dialog-backdrop menu-backdrop" />}
        <Base.Positioner
          {...POSITIONER}
          anchor={isPhone ? document.body : undefined}
          align={align}
          sideOffset={4}
        >
          <Base.Popup {...popup(isPhone)}>
            {header && <div className="menu-header">{header}</div>}
            <Entries items={items} />
          </Base.Popup>
        </Base.Positioner>
      </Base.Portal>
    </Base.Root>
  );
}

interface ContextMenuProps {
  label: string;
  at?: { x: number; y: number };
  items: MenuEntry[];
  /** Says what the actions apply to. Only a phone shows it, where the sheet may cover that. */
  header?: ReactNode;
  onClose: (hasChosen: boolean) => void;
}

/** A menu at a point of the window, open while it is rendered. */
export function ContextMenu({ label, at, items, header, onClose }: ContextMenuProps) {
  const isPhone = usePhone();
  const anchor = { getBoundingClientRect: () => new DOMRect(at?.x, at?.y, 0, 0) };
  useCloseOnBack(() => onClose(false));
  return (
    <Base.Root open onOpenChange={(open, { reason }) => open || onClose(reason === 'item-press')}>
      <Base.Portal>
        {isPhone && <Base.Backdrop className="dialog-backdrop menu-backdrop" />}
        <Base.Positioner
          {...POSITIONER}
          anchor={anchor}
          align="start"
          collisionAvoidance={{ side: 'shift', align: 'shift' }}
        >
          <Base.Popup {...popup(isPhone)} aria-label={label}>
            {isPhone && header && <div className="menu-header">{header}</div>}
            <Entries items={items} />
          </Base.Popup>
        </Base.Positioner>
      </Base.Portal>
    </Base.Root>
  );
}
