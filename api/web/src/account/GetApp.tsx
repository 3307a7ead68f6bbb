// The first card of the page that connects a device: the app for one platform.

import { useQuery } from '@tanstack/react-query';
import { Download, ExternalLink } from 'lucide-react';

import { BASE } from '../api/base';
import { api, type Schemas, unwrap } from '../api/client';
import { useMe } from '../api/queries';
import { Button } from '../components/Button';
import { Loaded } from '../components/States';
import { formatBytes } from '../format';
import { CopyField } from '../forms/Fields';
import { Section } from '../forms/Forms';
import { install, installPrompt } from '../installed/install';
import { connectText as text } from '../messages';
import { useStore } from '../store';

export type Platform = keyof typeof text.platforms;
type Installer = Schemas['Installer'];

export const SERVER = location.origin + BASE;
const NEXTCLOUD_APPS = 'https://nextcloud.com/install/';
/** The platforms for which the desktop app has an installer. */
const BUILD_COMMANDS = { windows: 'cargo xtask dist windows', linux: 'cargo xtask dist desktop' };
const SYSTEMS: Record<string, string> = { windows: 'Windows', linux: 'Debian / Ubuntu' };

/** An iPad claims to be a Mac, but no Mac has a touch screen. */
export const isAppleMobile = () =>
  /iPhone|iPad|Macintosh/.test(navigator.userAgent) && navigator.maxTouchPoints > 1;

const urlOf = ({ name }: Installer) => `${BASE}/api/v1/installers/${encodeURIComponent(name)}`;

const systemOf = ({ platform, architecture }: Installer) =>
  (SYSTEMS[platform] ?? platform) + (architecture === 'aarch64' ? ' (ARM)' : '');

export function Steps({ steps }: { steps: string[] }) {
  return (
    <ol className="steps">
      {steps.map((step) => (
        <li key={step}>{step}</li>
      ))}
    </ol>
  );
}

function Nextcloud({ platform }: { platform: Platform }) {
  return (
    <div className="stack">
      <Steps steps={text.syncSteps[platform]} />
      <div className="row">
        <a
          className="button button-secondary"
          href={NEXTCLOUD_APPS}
          target="_blank"
          rel="noreferrer"
        >
          <ExternalLink size={16} aria-hidden />
          {text.download}
        </a>
      </div>
    </div>
  );
}

function NoInstaller({ command, directory }: { command: string; directory?: string | null }) {
  const { admin_role } = useMe();
  if (!directory) {
    return <p className="notice">{admin_role ? text.askOperator : text.askAdministrator}</p>;
  }
  return (
    <>
      <p className="notice">{text.addInstaller}</p>
      <CopyField label={text.build} hint={text.buildHint} value={command} />
      <CopyField label={text.directory} hint={text.directoryHint} value={directory} />
    </>
  );
}

function DesktopApp(props: { platform: 'windows' | 'linux'; list: Schemas['InstallerList'] }) {
  const { platform, list } = props;
  const architecture = /aarch64|arm64/i.test(navigator.userAgent) ? 'aarch64' : 'x86_64';
  const fitting = list.installers.filter((one) => one.platform === platform);
  const chosen = fitting.find((one) => one.architecture === architecture) ?? fitting[0];
  const others = list.installers.filter((one) => one !== chosen);
  return (
    <>
      {chosen ? (
        <>
          <div className="row wrap">
            <a className="button button-primary" href={urlOf(chosen)} download>
              <Download size={16} aria-hidden />
              {text.downloadFor(systemOf(chosen))}
            </a>
            <span className="muted">{text.version(chosen.version, formatBytes(chosen.size))}</span>
          </div>
          <Steps steps={text.installSteps} />
        </>
      ) : (
        <NoInstaller command={BUILD_COMMANDS[platform]} directory={list.directory} />
      )}
      <CopyField label={text.serverAddress} value={SERVER} />
      {others.length > 0 && (
        <p className="row wrap">
          <span className="muted">{text.otherSystems}</span>
          {others.map((one) => (
            <a key={one.name} href={urlOf(one)} download>
              {systemOf(one)}
            </a>
          ))}
        </p>
      )}
    </>
  );
}

function Computer({ platform }: { platform: 'windows' | 'linux' }) {
  const query = useQuery({
    queryKey: ['installers'],
    queryFn: () => unwrap(api.GET('/api/v1/installers')),
    staleTime: 0,
  });
  return (
    <Section card title={text.sync} description={text.syncHint}>
      <Loaded query={query}>{(list) => <DesktopApp {...{ platform, list }} />}</Loaded>
      <details className="disclosure">
        <summary>{text.nextcloudInstead}</summary>
        <Nextcloud platform={platform} />
      </details>
    </Section>
  );
}

function InstallWebApp() {
  const prompt = useStore(installPrompt);
  if (matchMedia('(display-mode: standalone)').matches) return <p>{text.installed}</p>;
  const isApple = isAppleMobile();
  const isAndroid = navigator.userAgent.includes('Android');
  if (prompt && isAndroid) {
    return (
      <div className="row">
        <Button variant="primary" icon={Download} onClick={install}>
          {text.install}
        </Button>
      </div>
    );
  }
  return (
    <>
      {!isApple && !isAndroid && <p>{text.openOnPhone}</p>}
      {!isApple && <p>{text.installOnAndroid}</p>}
      {!isAndroid && <p>{text.installOnApple}</p>}
    </>
  );
}

export function GetApp({ platform }: { platform: Platform }) {
  if (platform === 'windows' || platform === 'linux') return <Computer platform={platform} />;
  if (platform === 'macos') {
    return (
      <Section card title={text.sync} description={text.syncHint}>
        <Nextcloud platform={platform} />
        <CopyField label={text.serverAddress} value={SERVER} />
      </Section>
    );
  }
  return (
    <Section card title={text.app} description={text.appHint}>
      <InstallWebApp />
      <CopyField label={text.serverAddress} value={SERVER} />
      <details className="disclosure">
        <summary>{text.cameraUpload}</summary>
        <Nextcloud platform={platform} />
      </details>
    </Section>
  );
}
