import { useQuery } from '@tanstack/react-query';
import { Link } from 'wouter';

import { SecondFactorPolicy } from '../account/SecondFactor';
import { api, type Schemas, unwrap } from '../api/client';
import { Checkbox, formText, Select } from '../components/Field';
import { Page } from '../components/Page';
import { Loaded } from '../components/States';
import { formatNumber } from '../format';
import { BytesField, NumberField, optionsOf } from '../forms/Fields';
import { InlineForm, Section } from '../forms/Forms';
import { changedFields, formBytes, formNumber, withEdits } from '../forms/values';
import { adminText, formsText, mailServerText, sharingText } from '../messages';
import { CompanyBrand } from './Brand';
import { CorsOrigins } from './CorsOrigins';
import { OfflinePolicy } from './OfflinePolicy';
import { useActsAs } from './roles';
import { linkPolicyEffects, storageEffects } from './settingsEffects';
import { tenantQuery } from './TenantName';

const text = adminText.settings;
const refreshes = ['tenant', 'config', 'links'];

export const patchTenant = (body: Schemas['PatchTenantDetails']) =>
  api.PATCH('/api/v1/admin/tenant', { body });

function Storage({ tenant }: { tenant: Schemas['TenantDetails'] }) {
  const { settings } = tenant;
  const read = (form: FormData) =>
    changedFields(settings, {
      max_file_size_bytes: formBytes(form, 'max_file_size_bytes') ?? undefined,
      default_share_quota_bytes: formBytes(form, 'default_share_quota_bytes'),
      trash_retention_days: formNumber(form, 'trash_retention_days') ?? undefined,
      version_retention_days: formNumber(form, 'version_retention_days') ?? undefined,
      max_versions: formNumber(form, 'max_versions'),
      dedup_scope: formText(form, 'dedup_scope') as Schemas['DedupScope'],
    });
  const save = (form: FormData) => patchTenant({ settings: read(form) });
  const days = (name: `${'trash' | 'version'}_retention_days`, label: string) => (
    <NumberField {...{ name, label }} defaultValue={settings[name]} min={0} required />
  );
  return (
    <Section card title={text.storage}>
      <InlineForm
        saved={settings}
        refreshes={refreshes}
        effects={(form) => storageEffects(tenant, read(form))}
        onSubmit={save}
      >
        <div className="columns">
          <BytesField
            name="max_file_size_bytes"
            label={text.maxFileSize}
            defaultValue={settings.max_file_size_bytes}
            required
          />
          <BytesField
            name="default_share_quota_bytes"
            label={text.defaultQuota}
            defaultValue={settings.default_share_quota_bytes}
          />
          {days('trash_retention_days', sharingText.trashDays)}
          {days('version_retention_days', sharingText.versionDays)}
          <NumberField
            name="max_versions"
            label={sharingText.maxVersions}
            placeholder={formsText.noLimit}
            defaultValue={settings.max_versions}
          />
        </div>
        <Select
          name="dedup_scope"
          label={text.dedup}
          hint={text.dedupHint}
          options={optionsOf(text.dedupScopes)}
          defaultValue={settings.dedup_scope}
        />
      </InlineForm>
    </Section>
  );
}

function LinkPolicy({ settings }: { settings: Schemas['TenantDetails']['settings'] }) {
  const read = (form: FormData) =>
    changedFields(settings, {
      external_sharing: form.has('external_sharing'),
      link_password_required: form.has('link_password_required'),
      link_max_lifetime_days: formNumber(form, 'link_max_lifetime_days'),
    });
  const save = (form: FormData) => patchTenant({ settings: read(form) });
  const toggle = (name: 'external_sharing' | 'link_password_required', label: string) => (
    <Checkbox {...{ name, label }} defaultChecked={settings[name]} />
  );
  return (
    <Section card title={text.links} description={text.linksHint}>
      <InlineForm
        saved={settings}
        refreshes={refreshes}
        effects={(form) => linkPolicyEffects(settings, read(form))}
        onSubmit={save}
      >
        <div className="choices">
          {toggle('external_sharing', text.linksOn)}
          {toggle('link_password_required', text.linkPassword)}
        </div>
        <div className="short-field">
          <NumberField
            name="link_max_lifetime_days"
            label={text.linkLifetime}
            placeholder={formsText.noLimit}
            defaultValue={settings.link_max_lifetime_days}
          />
        </div>
      </InlineForm>
    </Section>
  );
}

function RateLimits() {
  const path = '/api/v1/admin/tenant/rate-limits';
  const query = useQuery({ queryKey: ['rate-limits'], queryFn: () => unwrap(api.GET(path)) });
  const names = Object.keys(text.rates) as (keyof typeof text.rates)[];
  const chosen = (limits: NonNullable<typeof query.data>) =>
    Object.fromEntries(
      names.map((name) => [name, limits[name] === limits.defaults[name] ? null : limits[name]]),
    );
  const save = async (shown: object, form: FormData) => {
    const next = Object.fromEntries(names.map((name) => [name, formNumber(form, name)]));
    return api.PUT(path, { body: withEdits(shown, next, chosen(await unwrap(api.GET(path)))) });
  };
  return (
    <Section card title={text.rateLimits} description={text.rateLimitsHint}>
      <Loaded query={query}>
        {(limits) => (
          <InlineForm
            saved={chosen(limits)}
            refreshes={['rate-limits']}
            onSubmit={(form) => save(chosen(limits), form)}
          >
            <div className="columns columns-tight">
              {names.map((name) => (
                <NumberField
                  key={name}
                  name={name}
                  label={text.rates[name]}
                  placeholder={formatNumber(limits.defaults[name])}
                  defaultValue={chosen(limits)[name]}
                />
              ))}
            </div>
          </InlineForm>
        )}
      </Loaded>
    </Section>
  );
}

function Mail() {
  const link = useActsAs()('super_admin') && (
    <Link className="button button-secondary" href="/admin/mail">
      {mailServerText.title}
    </Link>
  );
  const queryFn = () => unwrap(api.GET('/api/v1/admin/mail'));
  return (
    <Section card title={text.mail} actions={link}>
      <Loaded query={useQuery({ queryKey: ['mail'], queryFn })}>
        {({ configured, queued }) => <p>{configured ? text.mailOn(queued) : text.mailOff}</p>}
      </Loaded>
    </Section>
  );
}

export function Settings() {
  const query = useQuery(tenantQuery);
  return (
    <Page title={text.title} description={text.description}>
      <Loaded query={query}>
        {(tenant) => (
          <div className="stack narrow">
            <CompanyBrand />
            <Storage tenant={tenant} />
            <LinkPolicy settings={tenant.settings} />
            <SecondFactorPolicy />
            <OfflinePolicy />
            <RateLimits />
            <CorsOrigins />
            <Mail />
          </div>
        )}
      </Loaded>
    </Page>
  );
}
