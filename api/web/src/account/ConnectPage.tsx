import { useMutation } from '@tanstack/react-query';
import { KeyRound } from 'lucide-react';
import { useSearchParams } from 'wouter';

import { api, unwrap } from '../api/client';
import { useMe } from '../api/queries';
import { Button } from '../components/Button';
import { Page } from '../components/Page';
import { Tabs } from '../components/Tabs';
import { toastError } from '../components/Toast';
import { CopyField } from '../forms/Fields';
import { Section } from '../forms/Forms';
import { connectText as text } from '../messages';
import { useSetParams } from '../shell/params';
import { GetApp, isAppleMobile, type Platform, SERVER, Steps } from './GetApp';

const PLATFORMS = Object.keys(text.platforms) as Platform[];

function guessPlatform(): Platform {
  const agent = navigator.userAgent;
  if (/Android|iPhone|iPad/.test(agent) || isAppleMobile()) return 'phone';
  return agent.includes('Windows') ? 'windows' : agent.includes('Mac') ? 'macos' : 'linux';
}

function AppPassword({ platform }: { platform: Platform }) {
  const body = { name: text.passwordName(text.platforms[platform]) };
  const create = useMutation({
    mutationFn: () => unwrap(api.POST('/api/v1/users/me/app-passwords', { body })),
    onError: toastError,
  });
  return create.data ? (
    <CopyField label={text.appPassword} value={create.data.secret} hint={text.appPasswordHint} />
  ) : (
    <div className="row">
      <Button icon={KeyRound} busy={create.isPending} onClick={() => create.mutate()}>
        {text.createPassword}
      </Button>
    </div>
  );
}

function Instructions({ platform }: { platform: Platform }) {
  const { email } = useMe();
  // GNOME's file manager takes dav:// and davs:// for http:// and https://.
  const webdav = `${platform === 'linux' ? SERVER.replace(/^http/, 'dav') : SERVER}/dav/`;
  const commands = [
    `scaidrive login ${SERVER}`,
    'mkdir ScaiDrive',
    'scaidrive sync ScaiDrive SHARE --install',
  ];
  return (
    <div className="stack">
      <GetApp platform={platform} />
      <Section card title={text.drive} description={text.driveHint}>
        <Steps steps={text.driveSteps[platform]} />
        <CopyField label={text.webdavAddress} value={webdav} />
        <CopyField label={text.userName} value={email ?? ''} />
        <AppPassword platform={platform} />
      </Section>
      {platform === 'linux' && (
        <Section card title={text.cli} description={text.cliHint}>
          <CopyField
            label={text.commands}
            hint={text.commandsHint}
            rows={commands.length}
            value={commands.join('\n')}
          />
        </Section>
      )}
    </div>
  );
}

export default function ConnectPage() {
  const [params] = useSearchParams();
  const setParams = useSetParams();
  const platform = PLATFORMS.find((one) => one === params.get('platform')) ?? guessPlatform();
  return (
    <Page title={text.title} description={text.description}>
      <div className="stack narrow">
        {!window.isSecureContext && <p className="notice notice-warning">{text.notEncrypted}</p>}
        <Tabs
          label={text.platform}
          tabs={PLATFORMS.map((value) => ({ value, label: text.platforms[value] }))}
          value={platform}
          onChange={(next) => setParams({ platform: next }, { replace: true })}
        >
          <Instructions platform={platform} />
        </Tabs>
      </div>
    </Page>
  );
}
