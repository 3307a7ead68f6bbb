import { useQuery } from '@tanstack/react-query';
import { useRoute } from 'wouter';

import { OwnAccess } from '../access/UserAccess';
import { api, unwrap } from '../api/client';
import { UserError } from '../api/errors';
import { chooseLanguage } from '../api/language';
import { myQuotaQuery, mySharesQuery, useMe } from '../api/queries';
import { sessionQuery } from '../api/session';
import { formText, TextField } from '../components/Field';
import { Page } from '../components/Page';
import { Loaded } from '../components/States';
import { Table } from '../components/Table';
import { formatBytes, formatNumber } from '../format';
import { Facts, InlineForm, Section } from '../forms/Forms';
import { LanguageForm } from '../forms/LanguageForm';
import { StorageChart, UsageMeter } from '../forms/Usage';
import { formOptional } from '../forms/values';
import { accountText as text, devicesText, formsText, guestsText, languageText } from '../messages';
import { NoticeSettings } from '../notices/NoticeSettings';
import { UnreadableUsage } from '../sharing/UnreadableUsage';
import { AppPasswords } from './Credentials';
import { Devices } from './Devices';
import { OpenUploads } from './OpenUploads';
import { CodeField, SecondFactor, useHasPassword } from './SecondFactor';
import { SignedInDevices } from './SignedInDevices';

function Storage({ userId }: { userId: string }) {
  const limit = useQuery(myQuotaQuery).data?.quota_bytes;
  const shares = useQuery(mySharesQuery).data;
  const path = { target_type: 'users' as const, target_id: userId };
  const usage = useQuery({
    queryKey: ['quota', 'usage', userId],
    queryFn: () =>
      unwrap(api.GET('/api/v1/quotas/usage/{target_type}/{target_id}', { params: { path } })),
  });
  const stats = useQuery({
    queryKey: ['quota', 'stats'],
    queryFn: () => unwrap(api.GET('/api/v1/users/me/stats')),
  });
  return (
    <Section card title={text.storage} description={text.storageHint}>
      <Loaded query={usage}>{(used) => <StorageChart usage={used} limit={limit} />}</Loaded>
      {limit != null && <UnreadableUsage />}
      <Loaded query={stats}>
        {(all) => (
          <Table
            label={text.shares}
            rows={all.shares.toSorted((one, other) => other.used_bytes - one.used_bytes)}
            rowKey={(share) => share.share_id}
            columns={[
              {
                header: text.share,
                cell: (share) => <span className="wrap-anywhere">{share.share_name}</span>,
              },
              { header: text.files, align: 'end', cell: (share) => formatNumber(share.file_count) },
              {
                header: formsText.trash,
                align: 'end',
                hideOnPhone: true,
                cell: (share) => formatBytes(share.trash_bytes),
              },
              {
                header: text.used,
                align: 'end',
                cell: ({ share_id, share_name, used_bytes }) => (
                  <UsageMeter
                    label={share_name}
                    used={used_bytes}
                    limit={shares?.find(({ id }) => id === share_id)?.quota_bytes}
                  />
                ),
              },
            ]}
          />
        )}
      </Loaded>
    </Section>
  );
}

function changePassword(form: FormData) {
  const new_password = formText(form, 'new_password');
  if (new_password !== formText(form, 'repeated')) throw new UserError(text.mismatch);
  const code = formOptional(form, 'code');
  const body = { current_password: formText(form, 'current_password'), new_password, code };
  return api.POST('/api/v1/users/me/password', { body });
}

function Password({ email }: { email: string }) {
  const session = useQuery(sessionQuery).data;
  const hasPassword = useHasPassword();
  const status = useQuery({
    queryKey: ['password'],
    queryFn: () => unwrap(api.GET('/api/v1/users/me/password')),
  });
  if (!session?.can_change_password) {
    return session && <Section card title={text.password} description={text.externalPassword} />;
  }
  if (hasPassword === undefined || status.isPending) return null;
  if (status.data?.managed_by_directory) {
    return <Section card title={text.password} description={text.directoryPassword} />;
  }
  if (!hasPassword) return <Section card title={text.password} description={text.noPassword} />;
  const fresh = { type: 'password', autoComplete: 'new-password', required: true, minLength: 8 };
  return (
    <Section card title={text.password}>
      <InlineForm
        submitLabel={text.changePassword}
        successMessage={text.passwordChanged}
        resets
        refreshes={['session', 'second-factor']}
        onSubmit={changePassword}
      >
        {/* Tells a password manager which account to update. */}
        <input hidden readOnly autoComplete="username" value={email} />
        <div className="columns">
          <TextField
            type="password"
            name="current_password"
            autoComplete="current-password"
            label={text.currentPassword}
            required
          />
          <TextField
            {...fresh}
            name="new_password"
            label={text.newPassword}
            hint={text.newPasswordHint}
          />
          <TextField {...fresh} name="repeated" label={text.repeatPassword} />
          <CodeField />
        </div>
      </InlineForm>
    </Section>
  );
}

export default function AccountPage() {
  const me = useMe();
  const [isSecondFactor] = useRoute('/account/second-factor');
  if (isSecondFactor) {
    return (
      <Page title={text.title}>
        <div className="narrow">
          <SecondFactor />
        </div>
      </Page>
    );
  }
  const groups = me.groups.map((group) => group.name).join(', ');
  return (
    <Page title={text.title}>
      <div className="stack narrow">
        <Section card title={text.profile}>
          <Facts
            facts={[
              [formsText.name, me.display_name ?? me.name],
              [formsText.email, me.email],
              me.is_guest
                ? [guestsText.accountType, guestsText.badge]
                : [text.groups, groups || text.noGroups],
            ]}
          />
        </Section>
        <Section card title={languageText.title} description={languageText.hint}>
          <LanguageForm onChoose={chooseLanguage} />
        </Section>
        <NoticeSettings />
        {!me.is_guest && <Storage userId={me.id} />}
        <OpenUploads />
        <Password email={me.email ?? ''} />
        <SecondFactor />
        <AppPasswords />
        <OwnAccess id={me.id} />
        <Section card title={devicesText.title} description={devicesText.hint}>
          <SignedInDevices />
        </Section>
        <Devices />
      </div>
    </Page>
  );
}
