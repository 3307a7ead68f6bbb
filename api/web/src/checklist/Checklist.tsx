import './checklist.css';

import { Check } from 'lucide-react';
import { lazy, Suspense, type ReactNode, useEffect, useState } from 'react';
import { Link, useLocation } from 'wouter';

import { useMe } from '../api/queries';
import { Button } from '../components/Button';
import { Page } from '../components/Page';
import { Loading } from '../components/States';
import { toast } from '../components/Toast';
import { ROOT } from '../files/items';
import { isOwnShare, useMyShares } from '../files/queries';
import { checklistText as text, shellText } from '../messages';
import { uploaderTo } from '../upload/checked';
import { chooseFiles } from '../upload/pick';
import { useChecklistState } from './preference';
import { type Step, type StepName, useSteps } from './steps';

const ProfileDialog = lazy(async () => ({
  default: (await import('./ProfileDialog')).ProfileDialog,
}));

const PAGES: Record<Exclude<StepName, 'profile'>, string> = {
  company: '/admin/settings',
  mail: '/admin/mail',
  people: '/admin/users',
  teamFolder: '/shares?new',
  backup: '/admin/backups',
  app: '/connect',
  file: '/shares',
  secondFactor: '/account/second-factor',
};

const isDone = (step: Step) => step.status === 'done';

function Actions(props: { name: StepName; isNext: boolean; onEditProfile: () => void }) {
  const { name, isNext, onEditProfile } = props;
  const me = useMe();
  const shareId = useMyShares(me.id).data?.find((share) => isOwnShare(share, me.id))?.id;
  const variant = isNext ? 'primary' : 'secondary';
  if (name === 'profile') {
    return (
      <Button variant={variant} onClick={onEditProfile}>
        {text.steps.profile.action}
      </Button>
    );
  }
  if (name === 'file' && shareId) {
    const upload = () =>
      chooseFiles('files', uploaderTo({ shareId, folderId: ROOT }, shellText.myFiles));
    return (
      <Button variant={variant} onClick={upload}>
        {text.steps.file.action}
      </Button>
    );
  }
  return (
    <div className="row wrap">
      {name === 'people' && (
        <Link className="button button-secondary" href="/admin/directory">
          {text.useDirectory}
        </Link>
      )}
      <Link className={`button button-${variant}`} href={PAGES[name]}>
        {text.steps[name].action}
      </Link>
    </div>
  );
}

export function Checklist({ steps, onHide }: { steps: Step[]; onHide?: () => void }) {
  const [isEditing, setEditing] = useState(false);
  const isForCompany = steps.some(({ name }) => name === 'company');
  const title = isForCompany ? text.companyTitle : text.userTitle;
  const next = steps.find((step) => !isDone(step));
  return (
    <section className="card checklist" aria-label={title}>
      <div className="row">
        <div className="grow">
          <h2>{title}</h2>
          <p className="small muted">{text.progress(steps.filter(isDone).length, steps.length)}</p>
        </div>
        {onHide && (
          <Button variant="ghost" onClick={onHide}>
            {text.hide}
          </Button>
        )}
      </div>
      <ol className="plain-list">
        {steps.map(({ name, status }, at) => (
          <li key={name} data-status={status}>
            <span className="checklist-mark" aria-hidden>
              {status === 'done' ? <Check size={16} /> : at + 1}
            </span>
            <div className="checklist-step">
              <div className="checklist-text">
                <h3>{text.steps[name].title}</h3>
                {status !== 'done' && (
                  <p className="small muted">
                    {status === 'open' ? text.steps[name].hint : text.unchecked}
                  </p>
                )}
              </div>
              {status === 'done' ? (
                <span className="visually-hidden">{text.done}</span>
              ) : (
                <Actions
                  name={name}
                  isNext={name === next?.name}
                  onEditProfile={() => setEditing(true)}
                />
              )}
            </div>
          </li>
        ))}
      </ol>
      <Suspense>{isEditing && <ProfileDialog onClose={() => setEditing(false)} />}</Suspense>
    </section>
  );
}

/** Keeps the checklist in the navigation until it is complete or hidden. */
function useProgress() {
  const steps = useSteps();
  const [state, setState] = useChecklistState();
  const isComplete = steps?.every(isDone);
  useEffect(() => {
    if (state !== 'hidden' && isComplete !== undefined) setState(isComplete ? 'unseen' : 'open');
  }, [isComplete, state, setState]);
  const hide = () => {
    setState('hidden');
    toast(text.hidden);
  };
  return { steps, isComplete, isOpen: state === 'open', hide };
}

/** Takes the place of `children`, the empty "My files", until every step is done. */
export function Greeting({ children }: { children: ReactNode }) {
  const { steps, isComplete, hide } = useProgress();
  if (!steps) return <Loading />;
  if (isComplete) return children;
  return (
    <div className="greeting">
      <Checklist steps={steps} onHide={hide} />
    </div>
  );
}

export function StartPage() {
  const { steps, isOpen, hide } = useProgress();
  const [, navigate] = useLocation();
  const leave = () => {
    hide();
    navigate('/');
  };
  return (
    <Page title={shellText.getStarted}>
      <div className="greeting">
        {steps ? <Checklist steps={steps} onHide={isOpen ? leave : undefined} /> : <Loading />}
      </div>
    </Page>
  );
}
