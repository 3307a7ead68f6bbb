import './sharing.css';

import { useQuery } from '@tanstack/react-query';
import { Ban, Copy, Link2, Pause, Pencil, Play, Plus, RefreshCw, ScrollText } from 'lucide-react';
import type { ReactNode } from 'react';
import { Link as RouterLink } from 'wouter';

import { api, type Schemas, unwrap } from '../api/client';
import { useMe } from '../api/queries';
import { Button, IconButton } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { Loaded } from '../components/States';
import type { Column } from '../components/Table';
import { Time } from '../components/Time';
import { itemUrl } from '../files/paths';
import { formatNumber } from '../format';
import { CopyField, copyText } from '../forms/Fields';
import {
  actionsColumn,
  type Dialogs,
  RowMenu,
  runAction,
  Section,
  useDialogs,
} from '../forms/Forms';
import { Name } from '../forms/Identity';
import { PagedTable } from '../forms/PagedTable';
import { formsText, linksText as text, overrideText } from '../messages';
import { isFinishing, linkPolicyQuery } from './itemLink';
import { CreateLinkDialog, EditLinkDialog } from './LinkDialog';
import { LinkLog } from './LinkLog';
import type { Target } from './target';
import { useAdminOverride } from './useAdminOverride';

type Link = Schemas['Link'];
type Policy = Schemas['LinkPolicy'];

const STATUS_TONES = { active: 'success', disabled: 'warning', expired: '', revoked: '' };

const nameOf = (link: Link) =>
  link.custom_name ?? link.resource_name ?? (link.url ? text.deletedItem : text.hiddenItem);

function showAddress(dialogs: Dialogs, title: string, link: Link): void {
  const hint = link.password_required ? text.passwordReminder : undefined;
  dialogs.open((onClose) => (
    <Dialog
      title={title}
      onClose={onClose}
      footer={<Button onClick={onClose}>{formsText.done}</Button>}
    >
      <div className="stack">
        <CopyField label={text.link} value={link.url} />
        <CopyField label={text.shortLink} value={link.short_url} hint={hint} />
      </div>
    </Dialog>
  ));
}

function Actions(props: { link: Link; policy: Policy; dialogs: Dialogs }) {
  const { policy, dialogs } = props;
  const { link, openItem } = useAdminOverride(props.link, (opened) =>
    showAddress(dialogs, nameOf(opened), opened),
  );
  const name = nameOf(link);
  const path = '/api/v1/external/links/{id}';
  const params = { path: { id: link.id } };
  const refreshes = ['links'];
  const edit = () => dialogs.open((onClose) => <EditLinkDialog {...{ link, policy, onClose }} />);
  const showLog = () => dialogs.open((onClose) => <LinkLog id={link.id} {...{ name, onClose }} />);
  const toggle = () =>
    void runAction(refreshes, api.PATCH(path, { params, body: { disabled: !link.disabled } }));
  const regenerate = () =>
    dialogs.confirm({
      title: text.regenerate,
      message: text.regenerateWarning,
      submitLabel: text.regenerate,
      refreshes,
      onSubmit: async () => {
        const renewed = await unwrap(api.POST(`${path}/regenerate`, { params }));
        showAddress(dialogs, text.regenerated, renewed);
      },
    });
  const revoke = () =>
    dialogs.confirm({
      title: text.revokeTitle,
      message: text.revokeWarning,
      submitLabel: text.revoke,
      refreshes,
      onSubmit: () => api.DELETE(path, { params }),
    });
  const disableItem = { label: text.disable, icon: Pause, onSelect: toggle };
  const revokeItem = { label: text.revoke, icon: Ban, danger: true, onSelect: revoke };
  if (!link.url) {
    const items = link.disabled ? [revokeItem] : [disableItem, revokeItem];
    return (
      link.status !== 'revoked' && (
        <div className="row">
          <RowMenu name={name} items={[openItem, ...items]} />
        </div>
      )
    );
  }
  const changes = [
    { label: text.showAddress, icon: Link2, onSelect: () => showAddress(dialogs, name, link) },
    { label: formsText.edit, icon: Pencil, onSelect: edit },
    link.disabled ? { label: text.enable, icon: Play, onSelect: toggle } : disableItem,
    { label: text.regenerate, icon: RefreshCw, onSelect: regenerate },
    revokeItem,
  ];
  const log = { label: text.log, icon: ScrollText, onSelect: showLog };
  return (
    <div className="row">
      {link.status === 'active' && !isFinishing(link) && (
        <IconButton
          icon={Copy}
          label={text.copyFor(name)}
          onClick={() => void copyText(link.url)}
        />
      )}
      <RowMenu name={name} items={link.status === 'revoked' ? [log] : [log, ...changes]} />
    </div>
  );
}

function Expiry({ link }: { link: Link }) {
  return link.expires_at ? <Time value={link.expires_at} /> : formsText.never;
}

function Summary({ link, linksToItem }: { link: Link; linksToItem: boolean }) {
  const { resource_type: type, resource_id: id } = link;
  const isAdmin = useMe().is_admin;
  const traits = [
    text.types[link.link_type],
    link.password_required && text.hasPassword,
    (link.require_email || link.allowed_emails.length > 0) && text.hasEmail,
    link.allowed_ips.length > 0 && text.hasNetworks,
    !link.url && (isAdmin ? overrideText.addressHidden : text.addressHidden),
  ];
  return (
    <div className="link-summary">
      {linksToItem && link.resource_name ? (
        <RouterLink href={itemUrl(type, id)}>{nameOf(link)}</RouterLink>
      ) : (
        <strong>
          {isAdmin && !link.url ? <Name id={id} fallback={text.hiddenItem} /> : nameOf(link)}
        </strong>
      )}
      <span className="small muted">{traits.filter(Boolean).join(' · ')}</span>
      <span className="small muted phone-only">{describeUse(link)}</span>
      <span className="small muted phone-only">
        {text.expires} · <Expiry link={link} />
      </span>
      {isFinishing(link) && <span className="small">{text.finishingHint}</span>}
      {link.status === 'disabled' && !link.disabled && (
        <span className="small danger">{link.status_reason}</span>
      )}
    </div>
  );
}

function describeUse(link: Link): string {
  const figure = (describe: (count: number) => string, count: number, limit?: number | null) =>
    limit == null ? describe(count) : text.countOf(formatNumber(count), describe(limit));
  return [
    figure(text.views, link.view_count, link.max_views),
    link.link_type === 'DOWNLOAD' &&
      figure(text.downloads, link.download_count, link.max_downloads),
    link.link_type === 'UPLOAD' && figure(text.uploads, link.upload_count, link.max_files),
  ]
    .filter(Boolean)
    .join(', ');
}

interface LinkTableProps {
  filter: { share_id?: string; resource_id?: string; status?: Link['status'] };
  policy: Policy;
  dialogs: Dialogs;
  empty: ReactNode;
}

export function LinkTable({ filter, policy, dialogs, empty }: LinkTableProps) {
  const isOverview = filter.resource_id === undefined;
  // Administrators see everybody's links, and an item's links may be by anybody.
  const showsCreator = useMe().is_admin || !isOverview;
  const creator: Column<Link> = {
    header: text.createdBy,
    hideOnPhone: true,
    cell: (link) => <Name id={link.created_by} />,
  };
  return (
    <PagedTable
      label={text.title}
      queryKey={['links', 'list', filter]}
      fetchPage={(range) =>
        api.GET('/api/v1/external/links', { params: { query: { ...filter, ...range } } })
      }
      rowsOf={(page) => page.links}
      rowKey={(link) => link.id}
      empty={empty}
      columns={[
        { header: text.link, cell: (link) => <Summary link={link} linksToItem={isOverview} /> },
        {
          header: formsText.status,
          cell: ({ status, status_reason }) => (
            <span className={`badge badge-${STATUS_TONES[status]}`} title={status_reason ?? ''}>
              {text.statuses[status]}
            </span>
          ),
        },
        { header: text.use, hideOnPhone: true, cell: describeUse },
        {
          header: text.expires,
          hideOnPhone: true,
          cell: (link) => <Expiry link={link} />,
        },
        ...(showsCreator ? [creator] : []),
        { ...actionsColumn, cell: (link) => <Actions {...{ link, policy, dialogs }} /> },
      ]}
    />
  );
}

/** All links of one share, folder or file. */
export function ItemLinks(props: { target: Target; mine: Schemas['Effective']; canLink: boolean }) {
  const { target, mine, canLink } = props;
  const dialogs = useDialogs();
  const types: Link['link_type'][] = mine.can_read ? ['DOWNLOAD', 'VIEW'] : [];
  if (mine.can_create && target.type !== 'file') types.push('UPLOAD');
  const canCreate = canLink && types.length > 0;
  const onCreated = (link: Link) => showAddress(dialogs, text.created, link);
  const create = (policy: Policy) =>
    dialogs.open((onClose) => (
      <CreateLinkDialog {...{ target, types, policy, onCreated, onClose }} />
    ));
  return (
    <Loaded query={useQuery(linkPolicyQuery)}>
      {(policy) => (
        <Section
          title={text.title}
          description={
            !policy.enabled ? text.turnedOff : canCreate ? text.description : text.notAllowed
          }
          level={3}
          actions={
            policy.enabled &&
            canCreate && (
              <Button icon={Plus} onClick={() => create(policy)}>
                {text.create}
              </Button>
            )
          }
        >
          <LinkTable
            filter={{ share_id: target.shareId, resource_id: target.id }}
            empty={null}
            {...{ policy, dialogs }}
          />
          {dialogs.element}
        </Section>
      )}
    </Loaded>
  );
}
