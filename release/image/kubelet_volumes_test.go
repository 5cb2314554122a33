// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"

	corev1 "k8s.io/api/core/v1"
)

// volumeFiles are the contents of files by their names.
type volumeFiles map[string]string

func (o *apiObjects) secret(name string) volumeFiles {
	for _, s := range o.secrets.Items {
		if s.Name == name {
			files := volumeFiles{}
			for key, value := range s.Data {
				files[key] = string(value)
			}
			return files
		}
	}
	return nil
}

func (o *apiObjects) configMap(name string) volumeFiles {
	for _, c := range o.configMaps.Items {
		if c.Name == name {
			return c.Data
		}
	}
	return nil
}

// syncVolumes brings the pod's files up to date, and returns its volumes by name, without their targets.
func (p *kubePod) syncVolumes() (map[string]mount, error) {
	o := p.kubelet.seen.Load()
	volumes := map[string]mount{}
	for _, v := range p.Spec.Volumes {
		dir := filepath.Join(p.dir, "volumes", v.Name)
		for _, claim := range o.claims.Items {
			if v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == claim.Name {
				dir = filepath.Join(p.kubelet.dir, string(claim.UID))
			}
		}
		volumes[v.Name] = mount{Source: dir, ReadOnly: v.PersistentVolumeClaim == nil && v.EmptyDir == nil}

		group := 0
		if p.Spec.SecurityContext.FSGroup != nil {
			group = int(*p.Spec.SecurityContext.FSGroup)
		}
		if err := errors.Join(os.MkdirAll(dir, 0o755), os.Chown(dir, 0, group), os.Chmod(dir, 0o775|os.ModeSetgid)); err != nil {
			return nil, err
		}
		if err := p.fill(o, v, dir); err != nil {
			return nil, fmt.Errorf("volume %s: %w", v.Name, err)
		}
	}
	return volumes, replaceFile(filepath.Join(p.dir, "root/etc/hosts"), o.hosts()+p.address+" "+p.Name+"\n")
}

func (p *kubePod) fill(o *apiObjects, v corev1.Volume, dir string) error {
	switch {
	case v.Secret != nil:
		return o.secret(v.Secret.SecretName).project(dir, v.Secret.Items, *v.Secret.DefaultMode, isTrue(v.Secret.Optional))
	case v.ConfigMap != nil:
		return o.configMap(v.ConfigMap.Name).project(dir, v.ConfigMap.Items, *v.ConfigMap.DefaultMode, isTrue(v.ConfigMap.Optional))
	case v.DownwardAPI != nil:
		files := volumeFiles{}
		for _, item := range v.DownwardAPI.Items {
			files[item.Path] = p.field(item.FieldRef.FieldPath)
		}
		return files.write(dir, *v.DownwardAPI.DefaultMode)
	case v.Projected != nil:
		return p.fillAccount(o, v.Projected, dir)
	}
	return nil
}

func (p *kubePod) fillAccount(o *apiObjects, v *corev1.ProjectedVolumeSource, dir string) error {
	if _, err := os.Stat(filepath.Join(dir, "..data")); err == nil {
		return nil
	}

	files := volumeFiles{}
	for _, source := range v.Sources {
		if source.ConfigMap != nil {
			maps.Copy(files, o.configMap(source.ConfigMap.Name))
			continue
		}

		var issued struct{ Status struct{ Token string } }
		path := inNamespace + "serviceaccounts/" + p.Spec.ServiceAccountName + "/token"
		if err := p.kubelet.api.call(http.MethodPost, path, "{}", &issued); err != nil {
			return err
		}
		files[source.ServiceAccountToken.Path] = issued.Status.Token
	}
	return files.write(dir, *v.DefaultMode)
}

func (f volumeFiles) project(dir string, items []corev1.KeyToPath, mode int32, optional bool) error {
	if f == nil && !optional {
		return errors.New("its object does not exist")
	}
	if len(items) == 0 {
		return f.write(dir, mode)
	}

	chosen := volumeFiles{}
	for _, item := range items {
		if content, ok := f[item.Key]; ok {
			chosen[item.Path] = content
		} else if !optional {
			return fmt.Errorf("its object has no key %s", item.Key)
		}
	}
	return chosen.write(dir, mode)
}

// write replaces all files at once, as a kubelet does: their names are links that lead through the link ..data.
func (f volumeFiles) write(dir string, mode int32) error {
	version := fmt.Sprintf("..%x", sha256.Sum256(fmt.Append(nil, f)))
	data := filepath.Join(dir, "..data")
	if current, _ := os.Readlink(data); current == version {
		return nil
	}

	err := os.MkdirAll(filepath.Join(dir, version), 0o755)
	for name, content := range f {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, version, name), []byte(content), os.FileMode(mode)))
		os.Symlink("..data/"+name, filepath.Join(dir, name)) // It may be there already.
	}
	return errors.Join(err, os.Symlink(version, data+".new"), os.Rename(data+".new", data))
}
