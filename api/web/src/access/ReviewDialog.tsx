import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { accessText as text, commonText, filesText } from '../messages';
import { AccessPreview } from './AccessPreview';
import type { Question } from './confirm';
import { NewReaders, Warning } from './NewReaders';
import { listNames } from './outcomes';

const PATHS_MAX = 10;

const listPaths = (paths: string[]) =>
  listNames(
    paths.map((path) => filesText.subject(1, path)),
    PATHS_MAX,
  );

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
      {preview && <AccessPreview known={preview} {...{ changes, subject }} />}
    </Dialog>
  );
}
