import { Trash2 } from 'lucide-react';
import type { ComponentProps } from 'react';
import { Link } from 'wouter';

import { ApiError } from '../api/errors';
import { EmptyState } from '../components/States';
import { filesText } from '../messages';
import { ItemError } from '../sharing/AskForAccess';

/** Says why an item cannot be opened, and leads to it if it is in the trash. */
export function ItemProblem(props: ComponentProps<typeof ItemError>) {
  const { error, resource } = props;
  if (!(error instanceof ApiError && error.code === 'TRASHED') || resource.type === 'share')
    return <ItemError {...props} />;
  return (
    <EmptyState icon={Trash2} title={error.message}>
      <Link className="button button-secondary" href={`/trash?item=${resource.id}`}>
        {filesText.showInTrash}
      </Link>
    </EmptyState>
  );
}
