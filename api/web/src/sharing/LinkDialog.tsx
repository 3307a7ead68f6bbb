import { useQuery } from '@tanstack/react-query';
import { type ReactNode, useState } from 'react';

import { AccessQuestion } from '../access/confirm';
import { api, type Schemas, unwrap } from '../api/client';
import { Checkbox, formText, Select, TextArea, TextField } from '../components/Field';
import { toast, toastError } from '../components/Toast';
import { BytesField, NumberField, optionsOf } from '../forms/Fields';
import { EditDialog } from '../forms/Forms';
import {
  changedFields,
  formBytes,
  formDeadline,
  formList,
  formNumber,
  formOptional,
  toDateField,
} from '../forms/values';
import { contentRulesText, formsText, linkActionsText, linksText as text } from '../messages';
import type { Target } from './target';
import { shareIfConfirmed } from './unchecked';

type Link = Schemas['Link'];
type LinkType = Link['link_type'];
type Policy = Schemas['LinkPolicy'];

const DAY_MS = 86_400_000;
const QUESTION_PATH = '/api/v1/external/links/{id}/question';
const QUESTION_LENGTH_MAX = 200;

/** Reads the options that apply to a type of link. Those that need mail are absent without it. */
function readOptions(form: FormData, type: LinkType, policy: Policy, link?: Link) {
  return {
    expires_at: formDeadline(form, 'expires_at', link?.expires_at),
    custom_name: formOptional(form, 'custom_name'),
    custom_message: formOptional(form, 'custom_message'),
    max_views: formNumber(form, 'max_views'),
    allowed_ips: formList(form, 'allowed_ips'),
    ...(form.has('max_downloads') && { max_downloads: formNumber(form, 'max_downloads') }),
    ...(type === 'VIEW' && { allow_preview: true }),
    ...(type === 'DOWNLOAD' && {
      allow_preview: form.has('allow_preview'),
      show_download_button: form.has('show_download_button'),
    }),
    ...(type === 'UPLOAD' && {
      max_files: formNumber(form, 'max_files'),
      max_file_size: formBytes(form, 'max_file_size'),
      allowed_extensions: formList(form, 'allowed_extensions'),
    }),
    ...(policy.mail_configured && {
      allowed_emails: formList(form, 'allowed_emails'),
      require_email: form.has('require_email'),
      notify_on_access: form.has('notify_on_access'),
      notify_on_download: form.has('notify_on_download'),
      notify_on_upload: form.has('notify_on_upload'),
      notification_email: formOptional(form, 'notification_email'),
    }),
  };
}

function Group(props: { title: string; isUsed: unknown; children: ReactNode }) {
  return (
    <details className="disclosure" open={Boolean(props.isUsed)}>
      <summary>{props.title}</summary>
      <div className="stack">{props.children}</div>
    </details>
  );
}

interface FieldsProps {
  type: LinkType;
  policy: Policy;
  link?: Link;
  /** The user chose "Request files". */
  isRequest?: boolean;
}

function Protection({ policy, link }: FieldsProps) {
  const days = policy.max_lifetime_days;
  const createdAt = link ? Date.parse(link.created_at) : Date.now();
  // A link lasts to the end of its last day, so that day must end within the lifetime.
  const lastDay = days == null ? undefined : toDateField(createdAt + (days - 1) * DAY_MS);
  const hasPassword = link?.password_required ?? false;
  const required = policy.password_required ? text.passwordRequired : undefined;
  return (
    <>
      <div className="columns">
        <TextField
          type="password"
          name="password"
          autoComplete="new-password"
          label={hasPassword ? text.newPassword : text.password}
          hint={hasPassword ? text.passwordKept : required}
          required={policy.password_required && !hasPassword}
        />
        <TextField
          type="date"
          name="expires_at"
          label={text.expiresOn}
          hint={days == null ? undefined : text.lifetime(days)}
          min={link ? undefined : toDateField(createdAt)}
          max={link ? undefined : lastDay}
          defaultValue={link ? toDateField(link.expires_at) : lastDay}
        />
      </div>
      {hasPassword && !policy.password_required && (
        <Checkbox name="remove_password" label={text.removePassword} />
      )}
    </>
  );
}

function Limits({ type, link }: FieldsProps) {
  const cap = (name: 'max_views' | 'max_downloads' | 'max_files', label: string, hint?: string) => (
    <NumberField
      {...{ name, label, hint }}
      defaultValue={link?.[name]}
      placeholder={formsText.noLimit}
    />
  );
  // The limit also counts previews, so it stays when a link becomes view-only.
  const hasDownloadCap = type === 'DOWNLOAD' || link?.max_downloads != null;
  const extensions = link?.allowed_extensions.join(', ');
  const isUsed =
    link?.max_views ?? link?.max_downloads ?? link?.max_files ?? link?.max_file_size ?? extensions;
  return (
    <Group title={text.limits} isUsed={isUsed}>
      <div className="columns">
        {type !== 'UPLOAD' && cap('max_views', text.maxViews, text.maxViewsHint)}
        {hasDownloadCap && cap('max_downloads', text.maxDownloads, text.maxDownloadsHint)}
        {type === 'UPLOAD' && cap('max_files', text.maxFiles)}
      </div>
      {type === 'UPLOAD' && (
        <>
          <BytesField
            name="max_file_size"
            label={text.maxFileSize}
            defaultValue={link?.max_file_size}
          />
          <TextField
            name="allowed_extensions"
            label={text.extensions}
            hint={text.extensionsHint}
            defaultValue={extensions}
          />
        </>
      )}
    </Group>
  );
}

function Restrictions({ policy, link }: FieldsProps) {
  const [networks, emails] = [link?.allowed_ips.join(', '), link?.allowed_emails.join(', ')];
  const disabled = !policy.mail_configured;
  return (
    <Group title={text.restrictions} isUsed={networks || emails || link?.require_email}>
      <TextField
        name="allowed_ips"
        label={text.networks}
        hint={text.networksHint}
        defaultValue={networks}
      />
      <TextField
        name="allowed_emails"
        label={text.emails}
        hint={disabled ? text.needsMail : text.emailsHint}
        defaultValue={emails}
        disabled={disabled}
      />
      <Checkbox
        name="require_email"
        label={text.requireEmail}
        defaultChecked={link?.require_email}
        disabled={disabled}
      />
    </Group>
  );
}

function Question({ link }: { link?: Link }) {
  const params = { path: { id: link?.id ?? '' } };
  const { data } = useQuery({
    queryKey: ['link-question', link?.id],
    queryFn: () => unwrap(api.GET(QUESTION_PATH, { params })),
    enabled: !!link,
    gcTime: 0,
  });
  if (link && !data) return null;
  return (
    <>
      <input type="hidden" name="old_question" value={data?.question ?? ''} />
      <TextField
        name="question"
        label={text.question}
        hint={text.questionHint}
        maxLength={QUESTION_LENGTH_MAX}
        defaultValue={data?.question ?? ''}
      />
    </>
  );
}

async function saveQuestion({ id }: Link, form: FormData): Promise<void> {
  const question = formText(form, 'question').trim();
  if (question === formText(form, 'old_question')) return;
  await api.PUT(QUESTION_PATH, { params: { path: { id } }, body: { question } });
}

function Appearance({ type, link, isRequest }: FieldsProps) {
  const toggle = (name: 'allow_preview' | 'show_download_button', label: string) =>
    type === 'DOWNLOAD' && <Checkbox {...{ name, label }} defaultChecked={link?.[name] ?? true} />;
  const fields = (
    <>
      <TextField
        data-autofocus={isRequest || undefined}
        name="custom_name"
        label={text.customName}
        hint={type === 'UPLOAD' ? text.requestTitleHint : text.customNameHint}
        defaultValue={link?.custom_name ?? ''}
      />
      <TextArea
        name="custom_message"
        label={text.customMessage}
        defaultValue={link?.custom_message ?? ''}
      />
      {type === 'UPLOAD' && <Question link={link} />}
      {toggle('allow_preview', text.allowPreview)}
      {toggle('show_download_button', text.showDownloadButton)}
    </>
  );
  if (isRequest) return fields;
  const isUsed = link?.custom_name ?? link?.custom_message ?? link?.link_type === 'UPLOAD';
  return (
    <Group title={text.page} isUsed={isUsed}>
      {fields}
    </Group>
  );
}

function Notifications({ type, policy, link, isRequest }: FieldsProps) {
  const toggle = (name: `notify_on_${'access' | 'download' | 'upload'}`, label: string) => (
    <Checkbox
      {...{ name, label }}
      defaultChecked={link?.[name] ?? (isRequest && name === 'notify_on_upload')}
    />
  );
  const isUsed = link?.notify_on_access || link?.notify_on_download || link?.notify_on_upload;
  return (
    <Group title={text.notifications} isUsed={isUsed}>
      {policy.mail_configured ? (
        <>
          {toggle('notify_on_access', text.notifyAccess)}
          {type === 'DOWNLOAD' && toggle('notify_on_download', text.notifyDownload)}
          {type === 'UPLOAD' && toggle('notify_on_upload', text.notifyUpload)}
          <TextField
            type="email"
            name="notification_email"
            label={text.notifyAddress}
            hint={text.notifyAddressHint}
            defaultValue={link?.notification_email ?? ''}
          />
        </>
      ) : (
        <p className="muted">{text.needsMail}</p>
      )}
    </Group>
  );
}

function Options(props: FieldsProps) {
  return (
    <>
      {props.isRequest && <Appearance {...props} />}
      <Protection {...props} />
      <Limits {...props} />
      <Restrictions {...props} />
      {!props.isRequest && <Appearance {...props} />}
      <Notifications {...props} />
    </>
  );
}

interface TypeSelectProps {
  types: LinkType[];
  type: LinkType;
  onChange: (type: LinkType) => void;
}

function TypeSelect({ types, type, onChange }: TypeSelectProps) {
  return (
    <Select
      data-autofocus
      name="link_type"
      label={text.type}
      hint={text.typeHints[type]}
      options={optionsOf(text.types).filter(({ value }) => types.includes(value as LinkType))}
      value={type}
      onChange={(event) => onChange(event.target.value as LinkType)}
    />
  );
}

type NewLink = Omit<Schemas['CreateLink'], 'resource_type' | 'resource_id' | 'share_id'>;

/** Creates a link, and shows the warnings of content rules. */
export async function createLink(target: Target, options: NewLink): Promise<Link> {
  const resource = { resource_type: target.type, resource_id: target.id, share_id: target.shareId };
  const body = { ...resource, ...options };
  const link = await shareIfConfirmed(target, () =>
    unwrap(api.POST('/api/v1/external/links', { body })),
  );
  if (link.content_warnings?.length) {
    toast(contentRulesText.linkWarning(link.content_warnings), { isError: true, persistent: true });
  }
  return link;
}

interface CreateProps {
  target: Target;
  /** The types that the user may create, at least one. */
  types: LinkType[];
  policy: Policy;
  isRequest?: boolean;
  onCreated: (link: Link) => void;
  onClose: () => void;
}

export function CreateLinkDialog(props: CreateProps) {
  const { target, types, policy, isRequest, onCreated, onClose } = props;
  const [type, setType] = useState(types[0] ?? 'DOWNLOAD');
  const create = async (form: FormData) => {
    const password = formText(form, 'password') || null;
    const options = { link_type: type, password, ...readOptions(form, type, policy) };
    const link = await createLink(target, options);
    // The link exists, so another attempt would create a second one.
    await saveQuestion(link, form).catch(toastError);
    onCreated(link);
  };
  return (
    <EditDialog
      title={isRequest ? linkActionsText.request : text.create}
      submitLabel={text.create}
      refreshes={['links']}
      onSubmit={create}
      onClose={onClose}
    >
      {!isRequest && <TypeSelect types={types} type={type} onChange={setType} />}
      {target.type !== 'file' && type !== 'UPLOAD' && (
        <p className="muted">{linkActionsText.omitsRestricted}</p>
      )}
      <Options type={type} policy={policy} isRequest={isRequest} />
      {target.type === 'file' && <AccessQuestion />}
    </EditDialog>
  );
}

export function EditLinkDialog(props: { link: Link; policy: Policy; onClose: () => void }) {
  const { link, policy, onClose } = props;
  const [type, setType] = useState(link.link_type);
  const save = async (form: FormData) => {
    await saveQuestion(link, form);
    const password = formText(form, 'password') || (form.has('remove_password') ? null : undefined);
    const options = changedFields(link, {
      link_type: type,
      ...readOptions(form, type, policy, link),
    });
    const params = { path: { id: link.id } };
    return api.PATCH('/api/v1/external/links/{id}', { params, body: { ...options, password } });
  };
  return (
    <EditDialog title={text.edit} refreshes={['links']} onSubmit={save} onClose={onClose}>
      {type === 'UPLOAD' ? (
        <p className="muted">{text.typeHints[type]}</p>
      ) : (
        <TypeSelect types={['DOWNLOAD', 'VIEW']} type={type} onChange={setType} />
      )}
      <Options type={type} policy={policy} link={link} />
    </EditDialog>
  );
}
