import { useQuery } from '@tanstack/react-query';
import { useLocation } from 'wouter';

import { Loaded } from '../components/States';
import { itemUrl } from '../files/paths';
import type { Resource } from '../files/queries';
import { filesText } from '../messages';
import { sharingQuery } from './grants';
import ShareDialog from './ShareDialog';

/** The share dialog of an item that is known only by its id. Closing it opens the item. */
export default function OpenSharing({ resource }: { resource: Resource }) {
  const [, navigate] = useLocation();
  const onClose = () => navigate(itemUrl(resource.type, resource.id), { replace: true });
  return (
    <Loaded query={useQuery(sharingQuery(resource))}>
      {({ share_id: shareId, name }) => (
        <ShareDialog
          target={{ ...resource, shareId, name: name ?? filesText.folder }}
          onClose={onClose}
        />
      )}
    </Loaded>
  );
}
