import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { accessText as text, commonText } from '../messages';
import { AccessPreview } from './AccessPreview';
import type { Question } from './confirm';
import { NewReaders, Warning } from './NewReaders';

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
        {unnamed.map(({ id, sentence }) => (
          <NewReaders key={id + sentence} outsider={sentence} {...{ id, subject }} />
        ))}
        {warning && <p>{warning}</p>}
        {isUnchecked && <Warning>{text.failed('')}</Warning>}
      </div>
      {preview && <AccessPreview known={preview} {...{ changes, subject }} />}
    </Dialog>
  );
}
