// SPDX-License-Identifier: Apache-2.0

package streamstest

import "gregor/streams/internal/task"

// closeIdleWindows moves the idle clocks. A task follows the clocks that its upstream tasks have committed, so each
// subtopology may need a round of its own.
func (d *Driver) closeIdleWindows() {
	if d.config.CloseIdleAfter <= 0 || d.backlog != nil {
		return
	}

	// A task commits its idle clock with its offsets, which it knows only after a fetch.
	for topic, readers := range d.readers {
		for _, r := range readers {
			if in := r.task.Input(topic); in.Position() < 0 {
				in.AddBatches(nil, 0, 0)
			}
		}
	}

	for range d.inside.Program.Subtopologies {
		survey := d.surveySources()
		for _, r := range d.runners {
			r.task.OfferSurvey(survey)
			d.process(r)
		}
		d.commit()
	}
}

func (d *Driver) surveySources() *task.Survey {
	s := &task.Survey{At: d.now, Sources: map[string][]task.Surveyed{}}
	for topic, readers := range d.readers {
		for _, r := range readers {
			s.Sources[topic] = append(s.Sources[topic], task.NewSurveyed(r.positions[topic], d.log(topic).end(r.partition)))
		}
	}
	return s
}
