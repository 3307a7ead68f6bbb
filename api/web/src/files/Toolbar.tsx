import './toolbar.css';

import { Ellipsis, X } from 'lucide-react';
import type { ReactNode } from 'react';

import { Button, IconButton } from '../components/Button';
import { Menu, type MenuEntry } from '../components/Menu';
import { usePhone } from '../components/phone';
import { filesText } from '../messages';
import type { Selection } from './selection';

interface ToolbarProps {
  selection: Selection;
  /** The actions for the selection that get a button. */
  buttons: MenuEntry[];
  menu?: MenuEntry[];
  /** The buttons that add to a folder. A phone has the bottom bar's "+" instead. */
  create?: ReactNode;
  /** Shown while nothing is selected. */
  children?: ReactNode;
  end?: ReactNode;
}

export function Toolbar({ selection, buttons, menu, create, children, end }: ToolbarProps) {
  const count = selection.isActive ? selection.items.length : 0;
  const isPhone = usePhone();
  const isCrowded = count > 0 && !!create && !isPhone;
  return (
    <div
      className="toolbar"
      role="group"
      aria-label={filesText.toolbar}
      data-selecting={count > 0 || undefined}
      data-crowded={isCrowded || undefined}
    >
      {!isPhone && create}
      {isCrowded && <span className="toolbar-divider" />}
      {count === 0 ? (
        children
      ) : (
        <>
          <IconButton icon={X} label={filesText.clearSelection} onClick={selection.clear} />
          <strong className="toolbar-count" role="status">
            {filesText.selected(count)}
          </strong>
          {buttons.map(
            (action) =>
              action &&
              action !== 'separator' &&
              'label' in action && (
                <Button
                  key={action.label}
                  className="toolbar-button"
                  data-minor={action.isMinor}
                  icon={action.icon}
                  title={action.label}
                  onClick={action.onSelect}
                >
                  <span>{action.label}</span>
                </Button>
              ),
          )}
          {menu && (
            <Menu
              align="start"
              trigger={<IconButton icon={Ellipsis} label={filesText.moreActions} />}
              items={menu}
            />
          )}
        </>
      )}
      <div className="toolbar-end">{end}</div>
    </div>
  );
}
