import type { LucideIcon } from 'lucide-react';
import type { ReactNode } from 'react';

interface IssueProps {
  icon: LucideIcon;
  title: string;
  hint?: string | null;
  /** The card only informs, so its icon has no warning colour. */
  isNeutral?: boolean;
  children: ReactNode;
}

/** A card on the page "Needs attention". */
export function Issue({ icon: Icon, title, hint, isNeutral, children }: IssueProps) {
  return (
    <section className="card issue">
      <span className={`issue-icon hide-on-phone ${isNeutral ? 'muted' : 'notice-warning'}`}>
        <Icon size={18} aria-hidden />
      </span>
      <div className="section grow">
        <div>
          <h2>{title}</h2>
          <p className="muted">{hint}</p>
        </div>
        {children}
      </div>
    </section>
  );
}
