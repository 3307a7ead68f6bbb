import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { Checkbox } from '../components/Field';
import { accessText as text, commonText, filesText } from '../messages';
import { AccessPreview } from './AccessPreview';
import type { Question } from './confirm';
import type { LinkChoice } from './endedLinks';
import { NewReaders, Warning } from './NewReaders';
import { listNames } from './outcomes';
import type { Preview } from './preview';
import { describePlace } from './subjects';

const PATHS_MAX = 10;

const listPaths = (paths: string[]) =>
  listNames(
    paths.map((path) => filesText.subject(1, path)),
    PATHS_MAX,
  );

/** Names the links that the change disables, and offers to keep each. */
function EndedLinks({ preview, choice }: { preview: Preview; choice?: LinkChoice }) {
  const { ended_links: links = [], ended_link_count: count = 0 } = preview;
  if (count === 0) return null;
  return (
    <fieldset className="choices">
      <legend>{text.endedLinks}</legend>
      {links.map(({ link, can_keep }) => {
        const name = text.linkOrigin(describePlace(link.place), link.created_by_name);
        return can_keep && choice ? (
          <Checkbox
            key={link.id}
            label={text.keepLink(describePlace(link.place), link.created_by_name)}
            defaultChecked={choice.get(link.id)}
            onChange={(event) => choice.set(link.id, event.target.checked)}
          />
        ) : (
          <p key={link.id}>{name}</p>
        );
      })}
      {count > links.length && <p>{text.otherEndedLinks(count - links.length)}</p>}
    </fieldset>
  );
}

export default function ReviewDialog(props: Question) {
  const { title, subject, submitLabel, description, resolve } = props;
  const { changes = [], preview, outsiders = [], warning, opensTo, isUnchecked } = props;
  const footer = (
    <>
      <Button data-autofocus onClick={() => resolve(false)}>
        {commonText.cancel}
      </Button>
      <Button variant="primary" onClick={() => resolve(true)}>
        {submitLabel}
      </Button>
    </>
  );
  // A preview that names its readers includes the guests and links.
  const namesGains = preview?.disclosure === 'full' && preview.others_gain;
  const unnamed = namesGains ? [] : outsiders;
  return (
    <Dialog title={title} footer={footer} onClose={() => resolve(false)}>
      <div className="choices">
        {description && <p>{description}</p>}
        {opensTo && <NewReaders id={opensTo} subject={subject} />}
        {unnamed.map(({ id, sentence, paths }) => (
          <NewReaders
            key={id + sentence}
            id={id}
            outsider={sentence}
            subject={paths ? listPaths(paths) : subject}
          />
        ))}
        {warning && <p>{warning}</p>}
        {isUnchecked && <Warning>{text.failed('')}</Warning>}
      </div>
      {preview && <EndedLinks preview={preview} choice={props.links} />}
      {preview && <AccessPreview known={preview} {...{ changes, subject }} />}
    </Dialog>
  );
}
