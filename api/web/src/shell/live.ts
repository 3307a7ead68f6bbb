// Keeps what is on screen current, and the sign-in alive.
import { BASE } from '../api/base';
import {
  confirmTabUser,
  lockTab,
  ownChanges,
  renewSession,
  type Schemas,
  sessionExpired,
} from '../api/client';
import { offline } from '../api/connection';
import { queryClient } from '../api/queries';
import { bulkJobs, refresh, refreshAll } from '../api/refresh';
import { fetchSession, sessionChannel } from '../api/session';
import { toast } from '../components/Toast';
import { readLocal, writeLocal } from '../installed/local';
import { offlineText } from '../messages';
import {
  claimStorage,
  eraseAfterRefusal,
  loadWipe,
  saveProfile,
  saveReceipt,
  wipeEarlierSignIns,
} from '../offline/account';
import { refreshOfflineFiles } from '../offline/marks';
import { uploads } from '../upload/uploads';

const RECONNECT_MS = 2000;
/** Images and downloads cannot repeat a request after a 401, so the sign-in is renewed early. */
const RENEW_AT_FRACTION = 0.8;

/** What a change of a file or folder can affect. Any other event can affect everything. */
const CONTENT = ['files', 'quota'];

function refreshEverything(): void {
  refreshAll();
  refreshOfflineFiles();
}

let userId = '';
let events: EventSource | undefined;
let timer: ReturnType<typeof setTimeout> | undefined;

function schedule(action: () => unknown, ms: number): void {
  clearTimeout(timer);
  timer = setTimeout(action, Math.min(ms, 3_600_000));
}

function listen(): void {
  events?.close();
  // Browsers allow few connections to a host, so hidden tabs give theirs up.
  if (document.hidden || bulkJobs.get() > 0) return;
  // With the override, an administrator would be audited for each share in which anything changes.
  events = new EventSource(`${BASE}/api/v1/sync/events?inbox=true&admin_override=false`);
  events.onopen = refreshEverything;
  events.addEventListener('force_sync', refreshEverything);
  // A new conflict changes no file, so only its notice announces it.
  events.addEventListener('inbox', refreshAll);
  events.addEventListener('change', ({ data }: MessageEvent<string>) => {
    const change = (JSON.parse(data) as { data: Schemas['Change'] }).data;
    const isAccess = change.resource_type === 'share' || change.change_type === 'permissions';
    if (isAccess) refreshAll();
    else void refresh(CONTENT);
    // A new item affects no copy, and a sync client can create thousands of folders.
    if (change.change_type === 'created') return;
    refreshOfflineFiles(change.resource_type === 'file' ? change.resource_id : undefined);
  });
  events.onerror = () => {
    events?.close();
    schedule(connect, RECONNECT_MS);
  };
}

function reportCancelledUploads(): void {
  if (!readLocal(`cancelled:${userId}`)) return;
  writeLocal(`cancelled:${userId}`);
  // A tab that stayed open still has the files, and continues.
  if (!uploads.isUnfinished())
    toast(offlineText.uploadsCancelled, { isError: true, persistent: true });
}

const leaveWipedTab = async () => (await loadWipe()).leaveWipedTab();

async function connect(): Promise<void> {
  try {
    const session = await fetchSession();
    const isSignedIn = session.signed_in && (await confirmTabUser());
    offline.set(false);
    sessionExpired.set(!isSignedIn);
    if (!session.signed_in && (await eraseAfterRefusal())) return await leaveWipedTab();
    if (!isSignedIn) return schedule(connect, 2 * RECONNECT_MS);
    if (await wipeEarlierSignIns(session)) return await leaveWipedTab();
    await claimStorage(userId);
    saveReceipt(session);
    reportCancelledUploads();
    saveProfile().catch(() => undefined);
    const renew = () => renewSession().then(connect, connect);
    schedule(renew, Math.max(5, session.expires_in ?? 300) * 1000 * RENEW_AT_FRACTION);
    listen();
  } catch {
    offline.set(true);
    schedule(connect, RECONNECT_MS);
  }
}

/** Loads what failed, or came from the saved profile, while the server was out of reach. */
function recover(): void {
  void refresh(['me', 'brand']);
  void queryClient.refetchQueries({ type: 'active', predicate: ({ state }) => !!state.error });
}

export function startLiveUpdates(user: string): void {
  userId = user;
  ownChanges.subscribe(refreshAll);
  bulkJobs.subscribe(listen);
  offline.subscribe(() => offline.get() || recover());
  for (const type of ['online', 'offline']) addEventListener(type, () => void connect());
  void connect();
  sessionChannel.onmessage = ({ data }: MessageEvent<string>) =>
    data === 'signed-out' ? lockTab() : void (data === 'wiped' ? leaveWipedTab() : connect());
  sessionChannel.postMessage('signed-in');
  document.addEventListener('visibilitychange', () =>
    document.hidden ? events?.close() : void connect(),
  );
  sessionExpired.subscribe(() => sessionExpired.get() && schedule(connect, RECONNECT_MS));
}
